#pragma once

#include <troupe/result.hpp>

#include "actors/apps/detection/base/address.hpp"

namespace troupe::detection {

/// One entry of a list: addresses from `first` to `last`, one address with a port, a domain, or a URL.
struct indicator {
  address first = {};
  address last = {};
  std::uint16_t port = 0;  // 0 means all
  std::string name = {};   // in lower case: a domain, or the host of a URL
  std::string path = {};   // of a URL, as `comparable_path` returns it
  bool is_site = false;  // The address was written as a URL of the web, as in "http://192.0.2.7/".

  /// Reads a text that is not defanged. The error is a reason such as "it is no address, domain or URL".
  [[nodiscard]] static result<indicator> parse(std::string_view text);
  /// Returns why it would match ordinary traffic, as 0.0.0.0/0 and "com" do, or an empty text.
  [[nodiscard]] std::string_view defect() const;
  /// False for a name that may as well be that of a file or a family of malware, such as "setup.exe".
  [[nodiscard]] bool is_unmistakable() const;
};

/// Undoes what reports do to make an indicator harmless: "hxxp[:]//a[.]example" becomes "hxxp://a.example".
[[nodiscard]] std::string refanged(std::string_view text);
/// Decoded and in lower case.
[[nodiscard]] std::string comparable_path(std::string_view path);
/// Whether it is private, loopback, link-local, multicast or unspecified.
[[nodiscard]] bool is_special_address(const address& host);

}  // namespace troupe::detection

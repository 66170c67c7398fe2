#pragma once

// HTTP requests that block, for commands, for workers with threads of their own, and for what a module sends
// after the services of its node have ended. Link troupe::http_client. docs/guides/http-client.md is the guide.

#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::http {

struct transfer_request {
  std::string method = "POST";
  std::string url = {};
  http_fields headers = {};
  std::string_view body = {};  // It must outlive the transfer.
  duration timeout{0};         // 0: none
  std::uint64_t max_response_bytes = 1U << 20U;
  bool cuts_response = false;  // Otherwise a longer one is `too_large`.
  std::string ca_file = {};    // in PEM; it takes the place of the system's CAs
  std::string certificate_file = {};
  std::string key_file = {};
  std::function<bool()> should_stop = {};  // is asked about once a second
  bool accepts_compression = false;
};

class transfer;

/// It follows no redirect, verifies certificates, and keeps its connection. For one thread at a time.
class blocking_client {
 public:
  blocking_client();

  /// A status is no error. The text of an error has neither the URL nor a header.
  [[nodiscard]] result<http_response> send(transfer_request request);

 private:
  std::unique_ptr<transfer, void (*)(transfer*)> connection_;
};

/// For a body with "Content-Encoding: gzip". It takes up to 1 GiB.
[[nodiscard]] std::string gzip(std::string bytes);

/// Whether a host, with or without a port, always stands for this machine.
[[nodiscard]] bool is_loopback(std::string_view host);

}  // namespace troupe::http

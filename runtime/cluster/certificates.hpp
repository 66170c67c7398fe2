#pragma once

#include <troupe/result.hpp>

#include <chrono>
#include <string>

// A small certificate authority, with which a cluster can be tried. Keys are on the curve P-256.
// Certificates are valid from an hour ago, so that hosts whose clocks are behind accept them.

namespace troupe::cluster {

/// Both are in PEM format.
struct key_pair {
  std::string certificate;
  std::string key;
};

/// It is valid for ten years.
[[nodiscard]] result<key_pair> make_authority();

/// `name` is the name of a node, or its host's DNS name or IP address.
[[nodiscard]] result<key_pair> issue_certificate(const key_pair& authority, const std::string& name,
                                                 std::chrono::seconds lifetime);

}  // namespace troupe::cluster

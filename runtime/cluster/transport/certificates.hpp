#pragma once

#include <troupe/result.hpp>

#include <chrono>
#include <string>
#include <vector>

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

/// `name` is the name of a node, or its host's DNS name or IP address. The certificate also lists `other_names`, under
/// which clients of HTTP reach the node.
[[nodiscard]] result<key_pair> issue_certificate(const key_pair& authority, const std::string& name,
                                                 std::chrono::seconds lifetime,
                                                 std::vector<std::string> other_names = {});

}  // namespace troupe::cluster

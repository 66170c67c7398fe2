#pragma once

#include <troupe/discovery/traffic.hpp>
#include <troupe/rng.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace troupe::chaos {

/// A response, as its client reads it.
struct http_reply {
  explicit http_reply(std::string_view bytes);

  /// Empty if there is none.
  [[nodiscard]] std::string header(const std::string& name) const;

  int status = 0;
  std::string head;
  std::string body;
};

/// A whole request, such as `http_text("GET /health")`. `headers` end with a line break.
[[nodiscard]] std::string http_text(const std::string& line, const std::string& headers = "",
                                    const std::string& body = "");

/// Messages that are in no other input.
[[nodiscard]] traffic_group_ptr random_input(rng& random, std::uint32_t messages = 8);
/// A request for discovery about such messages. `query` begins with `?`.
[[nodiscard]] std::string discovery_text(rng& random, const std::string& query = "",
                                         const std::string& headers = "");

/// What a client sends on one connection, and what docs/reference/http.md says that it gets.
struct http_case {
  std::string name;
  std::string bytes;
  std::vector<int> statuses;
  bool closes = false;     // The server ends the connection after the last response.
  bool discovers = false;  // Faults may cause another status.
  bool uses_shared_cache = false;  // Its faults may cause status 503.
};

/// The cases, with new random inputs, for a node with the default limits.
[[nodiscard]] std::vector<http_case> http_cases(rng& random);

/// Returns what is wrong with the form of a response to this request, or an empty text.
[[nodiscard]] std::string find_defect(const http_reply& reply, std::string_view request);

}  // namespace troupe::chaos

#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include "runtime/apps/discovery/wire/addition.hpp"

namespace troupe::wire {

/// Limits for a request body. A body that exceeds one is rejected with `errc::too_large`.
struct body_limits {
  std::uint64_t bytes = 64ULL << 20U;        // of the whole body
  std::uint32_t messages = 100'000;          // per request
  std::uint32_t message_bytes = 64U << 10U;  // per message
};

struct request_message {
  std::string bytes;
  direction dir = direction::client_to_server;
  double seconds = 0;  // since the first message
  std::uint32_t flow = 0;

  friend bool operator==(const request_message&, const request_message&) = default;
};

/// The content of a discover request, as in a DiscoverRequest. The configuration of the node
/// decides about everything that is absent.
struct discover_body {
  // Exactly one of `capture` (a whole pcap or pcapng file) and `messages` is set.
  std::string capture;
  std::vector<request_message> messages;
  std::string name;
  std::optional<quality_mode> mode;
  std::optional<validation_level> level;
  std::optional<duration> deadline;
  std::optional<std::uint64_t> seed;
  std::vector<std::string> groups;  // empty: all
  bool use_cache = true;
  request_priority priority = request_priority::normal;
  std::optional<fallback_order> fallbacks;
  std::set<addition_kind> additions = {};
  std::string framing = {};  // see `log_options::framing`

  friend bool operator==(const discover_body&, const discover_body&) = default;
};

/// Reads a request body. Content types (parameters such as charset are ignored):
///
///   application/json              DiscoverRequest as Protobuf JSON; unknown names are rejected
///   application/x-protobuf        DiscoverRequest, binary (also application/protobuf)
///   application/vnd.tcpdump.pcap  a capture as it is (also application/octet-stream)
///
/// The error says what is wrong, where ("messages[3].hex, character 7") and what to do.
[[nodiscard]] result<discover_body> decode_body(std::string_view content_type,
                                                std::string_view body, const body_limits& limits);

/// Sets one value from a query parameter (mode, level, deadline_ms, seed, group, name, use_cache,
/// priority, fallback, assess, explain, summary). The parameter takes precedence over the body. The
/// error names the parameter.
[[nodiscard]] error apply_parameter(discover_body& request, std::string_view name,
                                    std::string_view value);

/// Returns the messages of a request as one traffic group. Each flow number becomes a flow, with
/// the opening that the classifier reads.
[[nodiscard]] traffic_group_ptr group_of(const discover_body& request);

/// Returns the request as a binary DiscoverRequest, as a client sends it.
[[nodiscard]] std::string encode_body(const discover_body& request);

[[nodiscard]] std::optional<quality_mode> mode_named(std::string_view name);
[[nodiscard]] std::optional<validation_level> level_named(std::string_view name);

}  // namespace troupe::wire

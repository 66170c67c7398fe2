#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe::test {

using payload = std::vector<std::uint8_t>;

inline payload text(const std::string& words) { return {words.begin(), words.end()}; }

inline payload operator+(payload left, const payload& right) {
  left.insert(left.end(), right.begin(), right.end());
  return left;
}

inline payload big(std::uint64_t value, std::size_t width) {
  payload out;
  for (auto byte = width; byte-- > 0;)
    out.push_back(static_cast<std::uint8_t>(byte < sizeof value ? value >> (8 * byte) : 0));
  return out;
}

inline payload noise(std::mt19937_64& random, std::size_t size) {
  payload out(size);
  for (auto& byte : out) byte = static_cast<std::uint8_t>(random());
  return out;
}

/// Makes a group of one flow. With `both_ways` every second message comes from the server.
inline traffic_group group_of(const std::vector<payload>& payloads, bool both_ways = false) {
  traffic_group out;
  out.flows.resize(1);
  for (const auto& bytes : payloads) {
    message message;
    if (both_ways && out.messages.size() % 2 == 1) message.dir = direction::server_to_client;
    message.offset = static_cast<std::uint32_t>(out.bytes.size());
    message.size = static_cast<std::uint32_t>(bytes.size());
    message.since_start = std::chrono::milliseconds(10 * out.messages.size());
    out.bytes.insert(out.bytes.end(), bytes.begin(), bytes.end());
    out.messages.push_back(message);
  }
  return out;
}

/// Messages made for a test, with their samples and scopes.
struct synthetic_traffic {
  explicit synthetic_traffic(const std::vector<payload>& payloads, bool both_ways = false)
      : group(group_of(payloads, both_ways)) {
    for (const auto& message : group.messages) {
      samples.push_back({.bytes = group.payload(message),
                         .dir = message.dir,
                         .flow = message.flow,
                         .since_start = message.since_start});
      scopes.push_back(
          grammar::message_scope(samples, static_cast<std::uint32_t>(samples.size() - 1)));
    }
    grammar::link_requests(samples);
  }

  traffic_group group;
  grammar::sample_list samples;
  grammar::scope_list scopes;
};

inline format infer(const traffic_group& group, work_context work = {}) {
  return grammar::infer_format(group, statistics::compute_statistics(group, work), work,
                               *shipped_grammar());
}

/// Returns the offsets at which the leaves of a message begin, without 0.
inline std::vector<std::uint32_t> boundaries(const format& format, const traffic_group& group,
                                             std::size_t index) {
  const auto& message = group.messages[index];
  std::vector<std::uint32_t> out;
  for (const auto& leaf :
       parser::message_parser(format).parse(group.payload(message), message.dir).fields) {
    if (leaf.offset > 0) out.push_back(leaf.offset);
  }
  return out;
}

}  // namespace troupe::test

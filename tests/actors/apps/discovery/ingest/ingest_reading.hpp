#pragma once

#include <gtest/gtest.h>

#include <string>
#include <variant>

#include <troupe/discovery/capture.hpp>
#include "tests/support/packet_builder.hpp"

namespace troupe::test {

/// Reads bytes that must give a result.
inline ingest_result must_read(const bytes& file, const ingest_options& options = {},
                               const std::string& name = "test.pcap") {
  auto answer = read_capture(file, name, options);
  if (!answer) {
    ADD_FAILURE() << answer.error().text;
    return {};
  }
  return *std::move(answer);
}

/// Reads bytes that must be rejected, and returns the text of the error.
inline std::string must_reject(const bytes& file, const ingest_options& options = {},
                               const std::string& name = "test.pcap") {
  const auto answer = read_capture(file, name, options);
  EXPECT_FALSE(answer);
  if (answer) return {};
  EXPECT_EQ(answer.error().code, errc::bad_input);
  EXPECT_TRUE(answer.error().text.starts_with(name)) << answer.error().text;
  return answer.error().text;
}

inline bytes payload_of(const traffic_group& group, std::size_t message) {
  const auto view = group.payload(group.messages.at(message));
  return {view.begin(), view.end()};
}

/// Returns the group of this name. If there is none, the test fails and gets an empty group.
inline const traffic_group& group_named(const ingest_result& result, const std::string& name) {
  static const traffic_group none;
  for (const auto& group : result.groups) {
    if (group->name == name) return *group;
  }
  ADD_FAILURE() << "no group " << name;
  return none;
}

/// A request and its response over UDP, as IP packets.
inline bytes question() {
  return ipv4("192.0.2.1", "192.0.2.53", 17, udp(40'000, 53, text("question")));
}
inline bytes reply() { return ipv4("192.0.2.53", "192.0.2.1", 17, udp(53, 40'000, text("reply"))); }

}  // namespace troupe::test

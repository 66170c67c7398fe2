#include "actors/apps/discovery/pipeline/classifier/flow_tracker.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

namespace troupe::classifier {
namespace {

// A window with one packet, whose sender is taken for the client.
traffic_group window(const std::string& sender, const std::string& receiver,
                     std::uint8_t payload = 'x') {
  traffic_group group;
  group.l4 = transport::udp;
  group.opening_bytes = {payload};
  group.flows.push_back({.l4 = group.l4,
                         .client = sender,
                         .server = receiver,
                         .packets = 1,
                         .opening = {{.size = 1, .wire_size = 1, .packet = 1}}});
  return group;
}

TEST(flow_tracker, a_response_in_a_later_window_joins_the_opening_of_its_request) {
  flow_tracker tracker;
  EXPECT_EQ(tracker.update(window("a", "b", 'q'))->flows.size(), 1U);
  const auto group = tracker.update(window("b", "a", 'r'));
  EXPECT_EQ(as_text(group->opening_bytes), "qr");
  EXPECT_EQ(group->flows.at(0).client, "a");
  EXPECT_EQ(group->flows.at(0).packets, 2U);
  EXPECT_EQ(group->flows.at(0).opening.at(1).dir, direction::server_to_client);
}

TEST(flow_tracker, a_flow_with_a_full_opening_returns_only_after_it_was_forgotten) {
  flow_tracker tracker(2);
  std::string returned;
  for (const char client : std::string_view("aaaabacadea"))
    returned += tracker.update(window({client}, "server"))->flows.empty() ? '-' : client;
  EXPECT_EQ(returned, "aaa-b-c-dea");
}

TEST(flow_tracker, only_the_first_label_and_a_changed_one_are_news) {
  flow_tracker tracker;
  const auto group = window("a", "b");
  for (const auto* label : {"", "DNS"}) {
    EXPECT_TRUE(tracker.record_label(group, group.flows[0], label));
    EXPECT_FALSE(tracker.record_label(group, group.flows[0], label));
  }
}

}  // namespace
}  // namespace troupe::classifier

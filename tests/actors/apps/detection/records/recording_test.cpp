#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <random>

#include "actors/apps/detection/records/packed_flow.hpp"
#include "actors/apps/detection/records/record_order.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

sensed_flow logged_connection(std::uint16_t port, traffic_time start, float packets = 8) {
  return {
      .flow = {.key = {*address::parse("10.0.0.1"), *address::parse("10.0.0.2"), port, 443, ip_tcp},
               .start = start,
               .end = start,
               .sent = {packets, 100 * packets, missing, tcp_syn | tcp_ack},
               .received = {packets, 500}}};
}

struct ordered_recording {
  std::vector<flow_record> flows;
  std::string notes;
};

ordered_recording ordered(std::vector<sensed_flow> records,
                          std::size_t run_bytes = record_order::default_run_bytes) {
  ordered_recording out;
  record_order order([&](flow_record&& flow) { out.flows.push_back(std::move(flow)); },
                     input_order::start, run_bytes);
  for (sensed_flow& each : records) order.add(std::move(each));
  order.finish();
  out.notes = join(order.notes(), "; ") + order.problem();
  return out;
}

std::string packed_flows(const ordered_recording& recording) {
  std::string bytes;
  for (const flow_record& flow : recording.flows) pack_flow({.flow = flow}, bytes);
  return bytes;
}

TEST(record_order, shuffling_doubling_and_runs_on_disk_change_no_flow) {
  const unsigned seed = std::random_device()();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937 random(seed);
  std::vector<sensed_flow> records;
  for (int count = 0; count < 3000; ++count) {
    sensed_flow& next = records.emplace_back(logged_connection(
        static_cast<std::uint16_t>(2000 + random() % 40), 500ms * (random() % 400)));
    next.flow.url.assign(random() % 3 * 40, 'x');
    next.exporter = random() % 3;
    if (next.exporter == 0) continue;
    next.flow.received = {};
    if (random() % 2 == 0) std::swap(next.flow.key.source, next.flow.key.target);
    if (next.flow.key.source > next.flow.key.target)
      std::swap(next.flow.key.source_port, next.flow.key.target_port);
  }
  const ordered_recording expected = ordered(records);
  EXPECT_GT(expected.flows.size(), 800U);
  EXPECT_TRUE(std::ranges::is_sorted(expected.flows, {}, &flow_record::start));
  const std::vector<sensed_flow> copies = records;
  records.insert(records.end(), copies.begin(), copies.end());
  std::ranges::shuffle(records, random);
  for (const std::size_t run_bytes : {1000U, 100'000U, 10'000'000U})
    EXPECT_TRUE(packed_flows(ordered(records, run_bytes)) == packed_flows(expected)) << run_bytes;
}

TEST(record_order, a_record_keeps_its_names_question_and_alert) {
  sensed_flow record = logged_connection(2000, 1s);
  record.flow.dns = {"a.example", 16, 3};
  record.flow.sent.data_packets = 2;
  record.flow.sent.gaps.max = 4;
  record.flow.http_host = "b.example";
  record.flow.alert = std::make_shared<outside_alert>(outside_alert{.id = "7", .priority = 2});
  const flow_record flow = ordered({record}, 1).flows.at(0);
  EXPECT_EQ(std::tie(flow.dns.value().name, flow.dns.value().response_code, flow.sent.gaps.max,
                     flow.http_host, flow.alert->id, flow.alert->priority),
            std::tuple("a.example", 3, 4.0F, "b.example", "7", 2));
}

TEST(copy_filter, clocks_may_differ_by_2_seconds_for_a_connection_and_250_ms_for_an_attempt) {
  const auto count = [](traffic_time skew, float packets) {
    return ordered(
               {logged_connection(2000, 1s, packets), logged_connection(2000, 1s + skew, packets)})
        .flows.size();
  };
  EXPECT_EQ(count(2s, 3), 1U);
  EXPECT_EQ(count(2001ms, 3), 2U);
  EXPECT_EQ(count(250ms, 1), 1U);
  EXPECT_EQ(count(251ms, 1), 2U);
}

TEST(copy_filter, a_copy_may_lack_a_quarter_of_the_packets) {
  const auto count = [](float packets) {
    return ordered({logged_connection(2000, 1s, packets), logged_connection(2000, 1001ms, 100)})
        .flows.size();
  };
  EXPECT_EQ(count(75), 1U);
  EXPECT_EQ(count(74), 2U);
}

TEST(copy_filter, an_answered_record_is_no_copy_of_one_without_a_response) {
  const auto count = [](float earlier_responses) {
    sensed_flow earlier = logged_connection(2000, 1s);
    earlier.flow.received.packets = earlier_responses;
    return ordered({earlier, logged_connection(2000, 1100ms)}).flows.size();
  };
  EXPECT_EQ(count(1), 1U);
  EXPECT_EQ(count(0), 2U);
}

TEST(copy_filter, a_flood_from_one_port_loses_only_three_records) {
  for (const auto gap : {1ms, 100ms, 250ms}) {
    std::vector<sensed_flow> flood;
    flood.reserve(1000);
    for (int index = 0; index < 1000; ++index)
      flood.push_back(logged_connection(2000, gap * index, 1));
    EXPECT_EQ(ordered(flood).flows.size(), 997U) << gap.count();
  }
}

TEST(copy_filter, clocks_that_differ_much_are_named_and_a_client_with_a_fixed_port_is_not) {
  std::vector<sensed_flow> sensors;
  std::vector<sensed_flow> poller;
  for (std::uint16_t index = 0; index < 10; ++index) {
    for (const traffic_time skew : {0s, 37s})
      sensors.push_back(logged_connection(2000 + index, 5s * index + skew));
    for (int round = 0; round < 5; ++round)
      poller.push_back(logged_connection(2000 + index, 1s * index + 60s * round));
  }
  EXPECT_NE(ordered(sensors).notes.find("appear twice, 37 s apart"), std::string::npos);
  EXPECT_EQ(ordered(poller).notes, "");
}

TEST(flow_pairing, lone_packets_of_both_sorts_mean_sampling_unless_whole_connections_came_before) {
  const auto is_sampled = [](int whole, int lone, unsigned other_flags) {
    std::vector<sensed_flow> records;
    for (int index = 0; index < whole + lone; ++index) {
      sensed_flow& next = records.emplace_back(logged_connection(
          static_cast<std::uint16_t>(2000 + index), 1s * index, index < whole ? 8 : 1));
      next.exporter = 1;
      next.flow.received = {};
      const unsigned lone_flags = index % 2 == 0 ? 0 : other_flags;
      next.flow.sent.flags = tcp_ack | (index < whole ? unsigned{tcp_syn} : lone_flags);
    }
    return std::isnan(ordered(records).flows.back().sampling);
  };
  EXPECT_TRUE(is_sampled(0, 16, tcp_psh));
  EXPECT_FALSE(is_sampled(0, 15, tcp_psh));
  EXPECT_FALSE(is_sampled(0, 500, 0));
  EXPECT_TRUE(is_sampled(31, 500, tcp_psh));
  EXPECT_FALSE(is_sampled(32, 500, tcp_psh));
}

}  // namespace
}  // namespace troupe::detection

#include <algorithm>
#include <set>

#include "actors/apps/detection/records/record_file.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"
#include "tests/actors/apps/detection/records/sliced_traffic.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

std::vector<flow_record> flows_of_text(std::string_view text,
                                       input_order order = input_order::start) {
  std::vector<flow_record> flows;
  record_order recording([&](flow_record&& flow) { flows.push_back(std::move(flow)); }, order);
  record_file file(recording);
  file.feed(as_bytes(text));
  EXPECT_TRUE(file.finish().empty() && recording.finish().empty());
  return flows;
}

std::set<std::string> incidents_in(std::vector<flow_record> flows) {
  played::traffic detector;
  for (flow_record& flow : flows) detector.flows.add(std::move(flow));
  detector.flows.finish();
  std::set<std::string> found;
  for (const incident& alert : detector.opened) {
    // Which of its sources opens a flood depends on fractions of a second.
    found.insert(
        concat({name_of(alert.kind), " ", is_about_target(alert.kind) ? "" : alert.source.text(),
                " ", alert.target.text()}));
  }
  return found;
}

std::string log_of(const sliced::traffic& traffic, const sliced::sensor& sensor,
                   std::int64_t length_ms, bool starts_with_flow) {
  std::string text(sensor.header);
  for (const sliced::connection& whole : traffic.connections) {
    if (!sensor.has_timer && whole.packets.size() == 7) continue;
    const std::int64_t origin_ms = starts_with_flow ? whole.packets.front().time_ms : 0;
    for (const auto& [index, part] : sliced::slices_of(whole, length_ms, origin_ms))
      text += sensor.write(whole, part);
  }
  return text;
}

void expect_same_incidents(const sliced::traffic& traffic, const sliced::sensor& sensor,
                           std::mt19937& random) {
  const std::vector<flow_record> whole = flows_of_text(log_of(traffic, sensor, 100'000'000, true));
  const std::set<std::string> expected = incidents_in(whole);
  // A beacon is known by its SYNs, which AWS does not show.
  const std::string_view beacon = whole.back().sent.flags ? "beacon 10.0.0.3 203.0.113.3, " : "";
  EXPECT_EQ(
      join(expected, ", "),
      concat({beacon, "brute_force 10.0.0.2 10.0.1.2, flood  10.0.1.4, scan 10.0.0.1 10.0.1.1"}));
  for (const std::uint64_t length_ms :
       {1000UL, 1000 + random() % 9000, 10'000 + random() % 590'000, 600'000UL}) {
    const bool starts_with_flow = random() % 2 == 0;
    SCOPED_TRACE(testing::Message() << length_ms << " ms, from the flow: " << starts_with_flow);
    const std::vector<flow_record> joined = flows_of_text(
        log_of(traffic, sensor, static_cast<std::int64_t>(length_ms), starts_with_flow));
    EXPECT_EQ(joined.size(), whole.size());
    EXPECT_EQ(incidents_in(joined), expected);
  }
}

TEST(slice_joiner, slices_of_1_second_to_10_minutes_change_no_incident_of_any_sensor) {
  const unsigned seed = std::random_device()();
  std::mt19937 random(seed);
  const sliced::traffic traffic(random);
  for (const auto& [name, sensor] : sliced::sensors()) {
    SCOPED_TRACE(testing::Message() << name << ", seed " << seed);
    expect_same_incidents(traffic, sensor, random);
  }
}

sensed_flow slice_at(traffic_time start, unsigned flags, unsigned back_flags,
                     std::uint16_t port = 40'000) {
  const auto side = [](unsigned bits) {
    const float packets = bits == 0 ? 0 : 1;
    return flow_side{packets, 100 * packets, missing, static_cast<std::uint8_t>(bits)};
  };
  return {.flow = {.key = {played::host(1), played::host(2), port, 22, ip_tcp},
                   .start = start,
                   .end = start,
                   .sent = side(flags),
                   .received = side(back_flags)},
          .is_cut_by_timer = true};
}

std::vector<flow_record> joined_slices(std::vector<sensed_flow> slices,
                                       input_order order = input_order::start) {
  std::vector<flow_record> flows;
  slice_joiner joiner([&](flow_record&& flow) { flows.push_back(std::move(flow)); }, order);
  for (sensed_flow& slice : slices) joiner.add(std::move(slice));
  joiner.flush();
  return flows;
}

constexpr unsigned opening = tcp_syn | tcp_ack;

TEST(slice_joiner, an_open_connection_may_pause_for_15_minutes_and_any_other_flow_for_one) {
  const auto count = [](unsigned first_flags, traffic_time pause, std::uint8_t transport = ip_tcp) {
    std::vector slices{slice_at(1s, first_flags, first_flags), slice_at(1s + pause, tcp_ack, 0)};
    for (sensed_flow& slice : slices) slice.flow.key.transport = transport;
    const std::vector<flow_record> flows = joined_slices(slices);
    return static_cast<std::size_t>(
        std::ranges::count(flows, record_kind::flow, &flow_record::kind));
  };
  EXPECT_EQ(count(opening, 15min), 1U);
  EXPECT_EQ(count(opening, 15min + 1ms), 2U);
  EXPECT_EQ(count(opening | tcp_fin, 60s), 1U);
  EXPECT_EQ(count(opening | tcp_fin, 60'001ms), 2U);
  EXPECT_EQ(count(tcp_ack, 60s, ip_udp), 1U);
  EXPECT_EQ(count(tcp_ack, 60'001ms, ip_udp), 2U);
}

TEST(slice_joiner, a_closed_connection_waits_5_seconds_for_its_last_acknowledgement) {
  const auto count = [](traffic_time pause) {
    return joined_slices({slice_at(1s, tcp_fin, tcp_fin), slice_at(1s + pause, tcp_ack, 0)}).size();
  };
  EXPECT_EQ(count(5s), 1U);
  EXPECT_EQ(count(5001ms), 2U);
}

TEST(repeat_filter, a_flow_is_single_unless_one_of_its_directions_is_in_two_records) {
  repeat_filter filter;
  const auto add = [&](std::uint16_t port, bool is_reversed, bool is_one_direction) {
    flow_record flow = slice_at(1s, tcp_ack, tcp_ack, port).flow;
    if (is_reversed) turn_flow_round(flow);
    if (is_one_direction) flow.received = {};
    const repeat_filter::bits ends = filter.bits_of(flow);
    filter.add(ends, !is_one_direction);
    return filter.is_single(ends);
  };
  EXPECT_TRUE(add(1, false, false) && add(2, false, true) && add(2, true, true));
  EXPECT_FALSE(add(1, true, true));
  EXPECT_FALSE(add(2, false, true));
}

TEST(slice_joiner, a_syn_begins_a_new_connection_unless_it_repeats_an_attempt) {
  const auto count = [](unsigned first_flags, traffic_time pause, bool is_cut_by_timer = true) {
    std::vector slices{slice_at(1s, first_flags, 0), slice_at(1s + pause, tcp_syn, 0)};
    slices[1].is_cut_by_timer = is_cut_by_timer;
    return joined_slices(slices).size();
  };
  EXPECT_EQ(count(opening, 1s), 2U);
  EXPECT_EQ(count(tcp_syn, 499ms), 2U);
  EXPECT_EQ(count(tcp_syn, 500ms), 1U);
  EXPECT_EQ(count(tcp_syn, 20s), 1U);
  EXPECT_EQ(count(tcp_syn, 20'001ms), 2U);
  EXPECT_EQ(count(tcp_syn, 4999ms, false), 1U);
  EXPECT_EQ(count(tcp_syn, 5s, false), 2U);
}

TEST(slice_joiner, more_than_four_records_in_a_moment_are_a_flood_from_one_port) {
  EXPECT_EQ(joined_slices(std::vector(4, slice_at(1s, tcp_ack, 0))).size(), 1U);
  EXPECT_EQ(joined_slices(std::vector(100, slice_at(1s, tcp_ack, 0))).size(), 97U);
}

TEST(slice_joiner, a_burst_without_a_response_stays_at_its_time) {
  const auto count = [](float packets) {
    std::vector slices{slice_at(1s, tcp_ack, 0), slice_at(50s, tcp_ack, 0)};
    slices[1].flow.sent.packets = packets;
    return joined_slices(slices).size();
  };
  EXPECT_EQ(count(999), 1U);
  EXPECT_EQ(count(1000), 2U);
}

TEST(slice_joiner, a_first_slice_with_only_responses_does_not_turn_the_flow_round) {
  std::vector slices{slice_at(1s, 0, tcp_ack), slice_at(2s, tcp_ack, tcp_ack)};
  turn_flow_round(slices[0].flow);
  const flow_record flow = joined_slices(slices).at(0);
  EXPECT_EQ(std::tie(flow.key.target_port, flow.sent.packets, flow.received.packets, flow.end),
            std::tuple(22, 1.0F, 2.0F, 2s));
}

TEST(slice_joiner, a_slice_is_a_continuation_once_65536_flows_have_begun_since_the_first) {
  const auto last_kind = [](std::size_t others) {
    std::vector slices(1 + others, slice_at(1s, opening, opening, 1));
    slices.front().flow.key.source_port = 40'000;
    slices.push_back(slice_at(2s, tcp_ack, tcp_ack));
    return joined_slices(std::move(slices)).back().kind;
  };
  EXPECT_EQ(last_kind(slice_joiner::max_waiting - 1), record_kind::flow);
  EXPECT_EQ(last_kind(slice_joiner::max_waiting), record_kind::continuation);
}

TEST(slice_joiner, in_a_live_input_no_slice_waits_and_a_later_one_has_the_flags_of_all) {
  std::vector<flow_record> flows;
  slice_joiner joiner([&](flow_record&& flow) { flows.push_back(std::move(flow)); },
                      input_order::arrival);
  joiner.add(slice_at(1s, opening, opening));
  ASSERT_EQ(flows.size(), 1U);
  sensed_flow later = slice_at(6s, tcp_ack, tcp_psh | tcp_ack);
  turn_flow_round(later.flow);
  joiner.add(std::move(later));
  const flow_record& part = flows.at(1);
  EXPECT_EQ(std::tie(part.kind, part.key, part.sent.packets, part.received.flags),
            std::tuple(record_kind::continuation, flows[0].key, 1.0F, opening | tcp_psh));
}

TEST(slice_joiner, the_empty_record_of_an_offloaded_syn_is_no_failed_attempt) {
  constexpr std::string_view log =
      "#fields\tts\tproto\tid.orig_h\tid.orig_p\tid.resp_h\tid.resp_p\thistory\torig_pkts\t"
      "resp_pkts\n5.0\ttcp\t::1\t40000\t::2\t443\tC\t0\t0\n"
      "5.1\ttcp\t::1\t40000\t::2\t443\t^hCadf\t0\t9\n";
  const std::vector<flow_record> sorted = flows_of_text(log);
  ASSERT_EQ(sorted.size(), 1U);
  EXPECT_EQ(sorted[0].received.packets, 9);
  const std::vector<flow_record> live = flows_of_text(log, input_order::arrival);
  EXPECT_TRUE(std::isnan(live.at(0).received.packets));
  EXPECT_EQ(live.at(1).kind, record_kind::continuation);
}

}  // namespace
}  // namespace troupe::detection

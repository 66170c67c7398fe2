#include "actors/detection/statistics/statistics.hpp"

#include <random>

#include "tests/actors/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

void expect_edge(const std::string& detector, int count, traffic_time gap,
                 const std::function<flow_record(int)>& make) {
  traffic network;
  EXPECT_EQ(network.play(count - 1, gap, make), "");
  EXPECT_EQ(network.play(1, gap, make), detector);
  EXPECT_EQ(network.play(3 * count, gap, make), "") << "it stays one incident";
}

flow_record spoofed(int serial) { return attempt(serial, 2, 80); }

TEST(a_flood, begins_at_200_idle_flows_of_many_sources_or_500_repetitions) {
  expect_edge("many_sources", 200, 1ms, spoofed);
  expect_edge("many_attempts", 510, 1ms, [](int) { return attempt(1, 2, 80); });
}

TEST(a_flood, must_be_five_times_the_past_of_its_target) {
  traffic network;
  EXPECT_EQ(network.play(500, 100ms, spoofed), "");
  network.now += 1s;
  EXPECT_EQ(network.play(499, 1ms, spoofed), "");
  ASSERT_EQ(network.play(1, 1ms, spoofed), "many_sources");
  EXPECT_EQ(network.opened[0].reasons[0].measurements[0].usual, 100);
}

TEST(a_busy_server, raises_no_flood_even_if_only_one_direction_is_recorded) {
  for (flow_side flow_record::*unseen : {&flow_record::sent, &flow_record::received}) {
    const auto one_sided = [&](int serial) {
      flow_record record = session(serial, 2, 80);
      record.*unseen = attempt(1, 2, 80).received;
      return record;
    };
    EXPECT_EQ(traffic().play(5000, 1ms, one_sided), "");
  }
}

TEST(a_scan, begins_at_15_closed_ports_or_25_absent_hosts_even_if_it_is_slow) {
  expect_edge("port_scan", 15, 1min, [](int serial) { return attempt(1, 2, serial); });
  expect_edge("host_scan", 25, 1min, [](int serial) { return attempt(1, serial, 22); });
}

TEST(a_scan, is_no_flood_however_fast) {
  EXPECT_EQ(traffic().play(9000, 10us, [](int serial) { return attempt(1, 2, serial); }),
            "port_scan");
}

TEST(a_client, that_loses_its_known_servers_does_not_scan) {
  traffic network;
  network.play(100, 1s, [](int serial) { return session(1, 5 + serial % 100, 5432); });
  network.now += 2h;
  EXPECT_EQ(network.play(100, 1s, [](int serial) { return attempt(1, 5 + serial % 100, 5432); }),
            "");
}

TEST(password_guessing, goes_by_the_name_of_the_protocol_and_spares_scheduled_jobs) {
  expect_edge("short_logins", 12, 2s, [](int) { return session(1, 2, 902, "ssh"); });
  EXPECT_EQ(traffic().play(300, 1min, session(1, 2, 22, "ssh")), "");
}

TEST(a_tunnel, needs_many_different_names_below_one_domain) {
  const std::string label(60, 'x');
  expect_edge("long_names", 40, 1s, [&](int serial) {
    return question(label + std::to_string(serial) + ".example.org");
  });
  expect_edge("data_records", 50, 1s, [](int serial) {
    return question(std::to_string(serial) + "0123456789.example.org", 16);
  });
  EXPECT_EQ(traffic().play(500, 1s, question(label + ".example.org", 16)), "");
  EXPECT_EQ(traffic().play(500, 1s,
                           [&](int serial) {
                             return question(label + std::to_string(serial) + ".co.uk", 16);
                           }),
            "");
}

TEST(a_tunnel, is_reported_with_its_domain) {
  traffic network;
  const auto ask = [](int serial) {
    return question(std::string(60, 'x') + std::to_string(serial) + ".example.org");
  };
  ASSERT_EQ(network.play(40, 1s, ask), "long_names");
  EXPECT_TRUE(network.opened.at(0).reasons.at(0).summary.ends_with(" below example.org"));
}

TEST(a_rhythm, is_a_beacon_unless_it_is_polling) {
  expect_edge("rhythm", 20, 1min, [](int) { return session(1, 2, 4444); });
  EXPECT_EQ(traffic().play(500, 1min, session(1, 2, 4444, "modbus")), "");
  EXPECT_EQ(traffic().play(500, 5min, session(1, 2, 443, "tls")), "");
  expect_edge("lasting_rhythm", 121, 1min, [](int) { return session(1, 2, 443, "tls"); });
}

TEST(requests_of_one_size, are_a_beacon_with_jitter_but_not_at_random_times) {
  const auto detectors = [](auto seconds) {
    std::mt19937 rng(1);
    traffic network;
    std::string found;
    for (int i = 0; i < 1000; ++i)
      found += network.play(1, 1s * seconds(rng), session(1, 2, 443, "tls"));
    return found;
  };
  EXPECT_EQ(detectors(std::uniform_int_distribution(200, 400)), "blurred_rhythm");
  EXPECT_EQ(detectors(std::geometric_distribution(1.0 / 300)), "");
}

TEST(failed_connections, are_no_beacon_and_count_only_on_uncommon_ports) {
  expect_edge("endless_retries", 100, 1min, [](int) { return attempt(1, 2, 4444); });
  EXPECT_EQ(traffic().play(500, 1min, attempt(1, 2, 443)), "");
}

TEST(the_statistics, abstain_without_flags_and_responses) {
  traffic network;
  const auto bare = [](int serial) {
    return flow_record{.key = attempt(1, 2, serial).key, .sent = {1, 40}};
  };
  EXPECT_EQ(network.play(100, 1ms, bare), "");
  EXPECT_EQ(network.flows.counts().engines["statistics"].abstentions, 100U);
}

}  // namespace
}  // namespace troupe::detection::played

#include "actors/apps/detection/statistics/statistics.hpp"

#include <random>

#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

void expect_edge(const std::string& detector, int count, traffic_time gap,
                 const std::function<flow_record(int)>& make) {
  traffic network;
  EXPECT_EQ(network.play(count - 1, gap, make), "");
  EXPECT_EQ(network.play(1, gap, make), detector);
  EXPECT_EQ(network.play(3 * count, gap, make), "") << "it stays one incident";
}

flow_record to_outside(flow_record record) {
  record.key.target.bytes[12] = 11;
  return record;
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
  for (flow_side flow_record::* unseen : {&flow_record::sent, &flow_record::received}) {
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

TEST(a_tunnel, in_records_without_names_is_told_by_its_sizes_and_cites_no_names) {
  const flow_record large{.key = {host(1), host(2), 50'000, 53, ip_udp},
                          .sent = {.packets = 1, .bytes = 200},
                          .received = {.packets = 1, .bytes = 200}};
  traffic network;
  EXPECT_EQ(network.play(39, 1s, large), "");
  ASSERT_EQ(network.play(1, 1s, large), "large_questions");
  EXPECT_EQ(network.opened.at(0).reasons.at(0).measurements.at(0).name, "domain_questions");
  EXPECT_TRUE(std::isnan(network.row[feature::domain_names]));
  EXPECT_TRUE(std::isnan(network.row[feature::domain_name_bytes]));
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

TEST(failed_connections, are_no_beacon_and_count_on_low_ports_too) {
  for (const int port : {80, 443, 666, 4444})
    expect_edge("endless_retries", 100, 1min, [=](int) { return to_outside(attempt(1, 2, port)); });
}

/// Something that is an attack if a host does it `floor` times in one window.
struct habit {
  std::string detector;
  int floor;
  traffic_time gap;
  flow_record (*make)(int serial);
};

flow_record long_question(int serial) {
  return question(std::string(60, 'x') + std::to_string(serial) + ".example.org");
}

flow_record rejected_login(int /*serial*/) {
  flow_record record = session(1, 2, 25, "smtp");
  record.rejected_logins = 1;
  return record;
}

std::vector<habit> habits_of_sources() {
  return {{"port_scan", 15, 1s, [](int serial) { return attempt(1, 2, serial); }},
          {"host_scan", 25, 1s, [](int serial) { return attempt(1, serial, 22); }},
          {"short_logins", 12, 1s, [](int) { return session(1, 2, 22, "ssh"); }},
          {"rejected_logins", 20, 100ms, rejected_login},
          {"long_names", 40, 1s, long_question}};
}

/// Plays a burst in each of several windows, so far apart that no incident lasts into the next.
std::string play_bursts(traffic& network, const habit& each, int bursts, int count) {
  std::string detectors;
  for (int burst = 0; burst < bursts; ++burst) {
    detectors += network.play(count, each.gap, each.make);
    network.now += 2h;
  }
  return detectors;
}

float usual_in_last_alert(const traffic& network) {
  return network.opened.back().reasons.at(0).measurements.at(0).usual;
}

TEST(each_count, must_be_five_times_the_past_of_its_host) {
  for (const habit& each : habits_of_sources()) {
    traffic network;
    EXPECT_EQ(play_bursts(network, each, 3, 10), "");
    EXPECT_EQ(network.play(49, each.gap, each.make), "");
    ASSERT_EQ(network.play(1, each.gap, each.make), each.detector);
    EXPECT_EQ(usual_in_last_alert(network), 10);
  }
}

TEST(an_attack, that_goes_on_from_the_start_never_becomes_usual) {
  std::vector<habit> habits = habits_of_sources();
  habits.push_back({"many_sources", 200, 1ms, spoofed});
  for (const habit& each : habits) {
    traffic network;
    play_bursts(network, each, 20, each.floor);
    ASSERT_EQ(network.opened.size(), 20U) << each.detector;
    EXPECT_TRUE(std::isnan(usual_in_last_alert(network)));
  }
}

TEST(an_attack, that_begins_later_leaves_the_past_as_it_was) {
  for (const habit& each : habits_of_sources()) {
    traffic network;
    play_bursts(network, each, 3, 10);
    play_bursts(network, each, 20, 60);
    ASSERT_EQ(network.opened.size(), 20U) << each.detector;
    EXPECT_EQ(usual_in_last_alert(network), 10);
  }
}

TEST(a_tunnel, is_not_excused_by_another_domain_or_another_client) {
  traffic network;
  play_bursts(network, habits_of_sources().back(), 3, 30);
  const auto other_domain = [](int serial) {
    return question(long_question(serial).dns->name + ".net");
  };
  ASSERT_EQ(network.play(40, 1s, other_domain), "long_names");
  EXPECT_EQ(usual_in_last_alert(network), 0);
  const auto other_client = [](int serial) {
    flow_record record = long_question(serial);
    record.key.source = host(9);
    return record;
  };
  EXPECT_EQ(network.play(40, 1s, other_client), "long_names");
}

TEST(a_beacon, must_be_five_times_as_long_as_the_usual_rhythms_of_its_host) {
  traffic network;
  for (const int target : {2, 3, 4}) {
    // They are steady from the fourth on.
    EXPECT_EQ(network.play(13, 1min, to_outside(session(1, target, 4444))), "");
    network.now += 2h;
  }
  EXPECT_EQ(network.play(49, 10min, to_outside(session(1, 5, 4444))), "");
  ASSERT_EQ(network.play(1, 10min, to_outside(session(1, 5, 4444))), "rhythm");
  EXPECT_EQ(usual_in_last_alert(network), 10);
}

TEST(a_beacon, excuses_neither_itself_nor_the_next) {
  traffic network;
  EXPECT_EQ(network.play(1000, 1min, session(1, 2, 4444)), "rhythm");
  EXPECT_EQ(network.flows.counts().engines["statistics"].suspicions, 981U + 12) << "12 are weak";
  network.now += 25h;
  EXPECT_EQ(network.play(20, 1min, session(1, 3, 4444)), "rhythm");
}

TEST(polling, is_a_beacon_on_a_host_that_kept_no_rhythm_for_12_hours) {
  const auto after = [](int hours, const std::function<flow_record(int)>& past) {
    traffic network;
    network.play(hours, 1h, past);
    network.now += 1h;
    return network.play(20, 5min, session(1, 2, 443, "tls"));
  };
  const auto browse = [](int serial) { return session(1, serial, 443, "tls"); };
  EXPECT_EQ(after(12, browse), "new_rhythm");
  EXPECT_EQ(after(11, browse), "");
  EXPECT_EQ(after(30, [](int) { return session(1, 3, 443, "tls"); }), "");
}

TEST(an_erased_host, loses_its_past_and_others_keep_theirs) {
  for (const habit& each : habits_of_sources()) {
    traffic network;
    play_bursts(network, each, 3, 10);
    network.play(1, 1s, session(7, 8, 443));
    EXPECT_FALSE(network.flows.describe(host(1)).empty());
    network.flows.forget({{host(1)}, [](incident&) { return false; }});
    EXPECT_TRUE(network.flows.describe(host(1)).empty());
    EXPECT_FALSE(network.flows.describe(host(7)).empty());
    EXPECT_EQ(network.play(each.floor, each.gap, each.make), each.detector);
  }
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

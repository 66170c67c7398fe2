#include "actors/apps/detection/network/network_past.hpp"
#include "actors/apps/detection/story_book.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

struct weak_signs : testing::Test {
  // Each kind has a port of its own. Returns the number of incidents so far.
  std::size_t show(threat kind, float score, int source = 1, int target = 2,
                   engine_kind engine = engine_kind::statistics) {
    flow_record record = attempt(source, target, port.value_or(100 + static_cast<int>(kind)));
    record.start = record.end = network.now;
    network.flows.add_evidence({.engine = engine,
                                .kind = kind,
                                .is_sure = true,
                                .detector = std::string(name_of(kind)),
                                .summary = "secret",
                                .score = score},
                               record);
    return network.opened.size();
  }
  [[nodiscard]] hunt_result hunt(const hunt_query& query = {}) const {
    return network.flows.stories().hunt(query);
  }

  traffic network;
  std::optional<int> port;
};

TEST_F(weak_signs, of_several_kinds_open_one_incident_that_lists_them_all) {
  EXPECT_EQ(show(threat::scan, 0.83F), 0U);
  EXPECT_EQ(show(threat::brute_force, 0.83F, 1, 3), 0U);
  ASSERT_EQ(show(threat::brute_force, 0.84F, 1, 3), 1U);
  EXPECT_EQ(show(threat::tunnel, 0.9F, 1, 4, engine_kind::outside), 1U);
  EXPECT_EQ(show(threat::beacon, 0.9F, 1, 5, engine_kind::indicators), 1U);
  const incident alert = network.flows.open_incidents().at(0);
  EXPECT_EQ(alert.kind, threat::brute_force);
  EXPECT_EQ(alert.target, host(3));
  EXPECT_EQ(alert.reasons.front().detector, sum_detector);
  EXPECT_EQ(alert.reasons.size(), 5U);
}

TEST_F(weak_signs, of_one_kind_or_of_one_piece_of_traffic_count_once) {
  for (int target = 2; target < 500; ++target) show(threat::beacon, 0.99F, 1, target);
  port = 22;
  show(threat::scan, 0.99F, 7);
  EXPECT_EQ(show(threat::brute_force, 0.99F, 7), 0U);
  for (const story& each : hunt().hosts) EXPECT_FLOAT_EQ(each.score, 0.594F);
  EXPECT_EQ(hunt({.host = host(1)}).hosts.at(0).signs.size(), 6U);
  EXPECT_EQ(show(threat::malware, 0.99F, 7, 2, engine_kind::outside), 1U);
}

TEST_F(weak_signs, of_malware_are_a_kind_for_each_engine_and_an_alert_counts_once) {
  show(threat::malware, 0.9F, 1, 2, engine_kind::outside);
  EXPECT_EQ(show(threat::malware, 0.9F, 1, 3, engine_kind::outside), 0U);
  EXPECT_EQ(show(threat::malware, 0.9F, 1, 4), 1U);
  show(threat::malware, 1, 5, 2, engine_kind::indicators);
  show(threat::beacon, 1, 5, 2);
  EXPECT_FLOAT_EQ(hunt().hosts.at(0).score, 2.25F);
}

TEST_F(weak_signs, that_have_raised_an_alert_are_not_displaced_by_later_ones) {
  show(threat::scan, 0.85F);
  ASSERT_EQ(show(threat::beacon, 0.85F, 1, 3), 1U);
  for (const threat kind : {threat::beacon, threat::tunnel, threat::malware, threat::anomaly})
    for (int target = 10; target < 20; ++target) show(kind, 0.95F, 1, target);
  const std::vector<sign> signs = hunt({.host = host(1)}).hosts.at(0).signs;
  EXPECT_EQ(std::ranges::count(signs, network.opened[0].id, &sign::incident_id), 3);
  EXPECT_EQ(signs.size(), 3 + story_book::max_signs);
}

TEST(a_story_book, has_a_limit_for_the_signs_that_incidents_have_taken_over) {
  story_book book(1);
  const incident alert{.id = "first"};
  for (int serial = 0; serial < 50; ++serial) {
    const evidence reason{.detector = std::to_string(serial), .score = 0.5F};
    book.add(reason, attempt(1, 2, 80), nullptr, nullptr);
    book.add(reason, attempt(1, 2, 80), nullptr, &alert);
  }
  EXPECT_EQ(book.hunt({}).hosts.at(0).signs.size(), story_book::max_signs);
}

struct named_peers : weak_signs {
  void resolve(int client, int peer, const std::string& name) {
    network.flows.add({.key = {host(client), host(53), 50'000, 53, ip_udp},
                       .kind = record_kind::context,
                       .dns = dns_question{.name = name, .addresses = {host(peer)}}});
  }
  [[nodiscard]] std::string name_for(int source) const {
    return hunt({.host = host(source)}).hosts.at(0).signs.at(0).target_name;
  }
};

TEST_F(named_peers, have_the_name_that_dns_gave_to_the_same_client) {
  resolve(1, 2, "shop.example");
  show(threat::beacon, 0.5F, 1, 2);
  show(threat::beacon, 0.5F, 3, 2);
  EXPECT_EQ(name_for(1), "shop.example");
  EXPECT_EQ(name_for(3), "");
}

TEST_F(named_peers, get_the_name_in_a_later_record_of_their_connection_unless_it_is_an_address) {
  port = 80;
  show(threat::beacon, 0.5F);
  flow_record request{.key = attempt(1, 2, 80).key, .kind = record_kind::names};
  request.http_host = "10.0.0.2:80";
  network.flows.add(flow_record(request));
  EXPECT_EQ(name_for(1), "");
  request.http_host = "shop.example:80";
  network.flows.add(flow_record(request));
  EXPECT_EQ(name_for(1), "shop.example");
}

TEST_F(named_peers, lose_their_name_when_the_sign_moves_on_to_another_peer) {
  resolve(1, 2, "shop.example");
  show(threat::scan, 0.5F, 1, 2);
  show(threat::scan, 0.6F, 1, 3);
  EXPECT_EQ(name_for(1), "");
}

TEST_F(named_peers, keep_their_name_across_a_restart) {
  resolve(1, 2, "shop.example");
  show(threat::beacon, 0.5F);
  traffic restarted;
  restarted.flows.restore(network.flows.past());
  EXPECT_EQ(restarted.flows.stories().hunt({}).hosts.at(0).signs.at(0).target_name, "shop.example");
}

TEST_F(named_peers, are_erased_with_their_client_and_redacted_for_the_others) {
  for (const int client : {1, 3, 4}) resolve(client, 2, "shop.example");
  show(threat::beacon, 0.5F, 3, 2);
  network.flows.forget({{.host = host(1)}, [](incident& alert) {
                          alert.reasons.front().summary = "erased";
                          return false;
                        }});
  show(threat::beacon, 0.5F, 1, 2);
  show(threat::beacon, 0.5F, 4, 2);
  EXPECT_EQ(name_for(1), "");
  EXPECT_EQ(name_for(3), "erased");
  EXPECT_EQ(name_for(4), "erased");
}

TEST_F(weak_signs, of_a_flood_open_nothing_and_those_of_models_are_left_out) {
  show(threat::scan, 0.99F);
  show(threat::tunnel, 0.6F);
  show(threat::flood, 0.99F, 9, 1);
  EXPECT_EQ(show(threat::malware, 1, 1, 2, engine_kind::models), 0U);
  EXPECT_EQ(hunt().hosts.at(0).signs.size(), 3U);
}

TEST_F(weak_signs, are_no_second_vote_and_do_not_prolong_an_incident) {
  show(threat::beacon, 1, 1, 2, engine_kind::models);
  EXPECT_EQ(show(threat::beacon, 0.99F), 0U);
  EXPECT_EQ(show(threat::scan, 1, 5), 1U);
  network.now += 40min;
  show(threat::scan, 0.99F, 5);
  EXPECT_EQ(show(threat::tunnel, 0.99F, 5), 1U);
  network.now += 40min;
  EXPECT_EQ(show(threat::scan, 1, 5), 2U);
}

TEST_F(weak_signs, give_way_to_sure_evidence_in_the_same_incident) {
  show(threat::beacon, 0.8F);
  ASSERT_EQ(show(threat::scan, 0.9F), 1U);
  EXPECT_EQ(show(threat::scan, 1), 1U);
  const incident alert = network.flows.open_incidents().at(0);
  EXPECT_EQ(alert.reasons.front().detector, "scan");
  EXPECT_EQ(alert.silence, "kind=scan source=10.0.0.1");
}

TEST_F(weak_signs, lose_half_of_their_points_in_twelve_hours) {
  show(threat::scan, 0.9F);
  network.now += 12h;
  EXPECT_EQ(show(threat::tunnel, 0.9F), 0U);
  network.now += 12h;
  show(threat::scan, 0.8F, 5);
  EXPECT_FLOAT_EQ(hunt().hosts.at(0).score, 0.81F);
  EXPECT_FLOAT_EQ(hunt({.is_present = true}).hosts.at(1).score, 0.405F);
}

TEST_F(weak_signs, end_with_a_silence_and_so_does_their_incident) {
  show(threat::scan, 0.9F);
  ASSERT_EQ(show(threat::tunnel, 0.95F, 1, 3), 1U);
  network.flows.set_silences(
      {*silence::parse("kind=scan"), *silence::parse("detector=several_signs source=10.0.0.5")});
  EXPECT_TRUE(network.flows.open_incidents().empty());
  EXPECT_FLOAT_EQ(hunt().hosts.at(0).score, 0.57F);
  EXPECT_FALSE(hunt().hosts.at(0).has_alert);
  show(threat::beacon, 0.9F, 5);
  EXPECT_EQ(show(threat::tunnel, 0.9F, 5), 1U);
}

TEST_F(weak_signs, are_erased_with_either_host_and_redacted_in_the_others) {
  show(threat::scan, 0.5F, 1, 2);
  show(threat::scan, 0.5F, 2, 3);
  show(threat::scan, 0.5F, 4, 5);
  network.flows.forget({{.host = host(2)}, [](incident& alert) {
                          alert.reasons.front().summary = "erased";
                          return false;
                        }});
  ASSERT_EQ(hunt().hosts.size(), 1U);
  EXPECT_EQ(summary_of(hunt().hosts[0]), "erased");
}

TEST_F(weak_signs, are_told_in_order_of_time_with_what_was_done_to_the_host) {
  network.now += 1h;
  show(threat::beacon, 0.5F, 2, 3);
  network.now -= 1h;
  show(threat::brute_force, 1, 1, 2);
  const story host_story = hunt({.host = host(2)}).hosts.at(0);
  ASSERT_EQ(host_story.signs.size(), 2U);
  EXPECT_EQ(host_story.signs[0].host(), host(1));
  EXPECT_FLOAT_EQ(host_story.score, 0.3F);
  EXPECT_EQ(hunt().hosts.at(0).host, host(1));
  EXPECT_EQ(hunt({.is_below_alert = true}).pairs.at(0).peer, host(3));
}

TEST_F(weak_signs, of_one_host_in_two_inputs_become_one_story) {
  show(threat::scan, 0.5F);
  hunt_result sum = hunt();
  network.flows.set_silences({*silence::parse("kind=scan")});
  show(threat::tunnel, 0.5F);
  merge_stories(sum, hunt(), {});
  EXPECT_EQ(sum.host_count, 1U);
  EXPECT_FLOAT_EQ(sum.hosts.at(0).score, 0.6F);
}

TEST(a_story_book, weighs_the_signs_of_a_busy_host_and_of_a_stranger_half) {
  const auto score_with = [](feature id, float value) {
    story_book book(1);
    feature_row row;
    row[id] = value;
    book.add({.score = 0.5F}, attempt(1, 2, 80), &row, nullptr);
    return book.hunt({}).hosts.at(0).score;
  };
  EXPECT_FLOAT_EQ(score_with(feature::source_hour_flows, 1000), 0.3F);
  EXPECT_FLOAT_EQ(score_with(feature::source_hour_flows, 10'000), 0.15F);
  EXPECT_FLOAT_EQ(score_with(feature::is_inbound, 1), 0.15F);
}

TEST(a_story_book, that_is_full_keeps_the_suspicious_host_among_forged_ones) {
  story_book book(50);
  for (int source = 1; source < 1000; ++source)
    book.add({.score = source == 1 ? 0.9F : 0.3F}, attempt(source, 2000, 80), nullptr, nullptr);
  EXPECT_EQ(book.hunt({}).host_count, 50U);
  EXPECT_EQ(book.hunt({}).hosts.at(0).host, host(1));
}

}  // namespace
}  // namespace troupe::detection::played

#include "actors/apps/detection/features/traffic_history.hpp"

#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

TEST(a_feature, that_the_input_lacks_is_missing) {
  traffic network;
  network.play(1, 1s, flow_record{.key = attempt(1, 2, 80).key, .sent = {2, 100}});
  EXPECT_EQ(network.row[feature::sent_packet_bytes], 50);
  for (const feature id : {feature::received_bytes, feature::failed, feature::sent_syn,
                           feature::sent_entropy, feature::packet_rate, feature::pair_period,
                           feature::target_usual_flows, feature::target_idle_flows})
    EXPECT_TRUE(std::isnan(network.row[id])) << name_of(id);
}

TEST(the_window_of_a_target, lasts_ten_seconds_from_its_first_flow) {
  traffic network;
  network.play(2, 9999ms, session(1, 2, 80));
  EXPECT_EQ(network.row[feature::target_flows], 2);
  network.play(1, 1ms, session(1, 2, 80));
  EXPECT_EQ(network.row[feature::target_flows], 1);
}

TEST(records_out_of_order, give_the_true_period) {
  traffic network;
  for (const auto step : {0s, 60s, -30s, 90s, -30s}) network.play(1, step, session(1, 2, 80));
  EXPECT_EQ(network.row[feature::pair_period], 30);
  EXPECT_EQ(network.row[feature::pair_jitter], 0);
}

TEST(a_record_from_the_future, costs_fifteen_late_ones) {
  traffic network;
  network.play(1, 500h, session(1, 2, 80));
  network.now -= 500h;
  EXPECT_EQ(network.play(30, 1s, [](int serial) { return attempt(1, 2, serial); }), "port_scan");
  EXPECT_EQ(network.flows.counts().late_records, 15U);
}

TEST(spoofed_sources, fill_the_tables_but_hide_no_active_scanner) {
  traffic network(100);
  const auto mixed = [](int serial) {
    return serial % 50 == 0 ? attempt(1, 3, serial) : attempt(serial, 2, 80);
  };
  EXPECT_EQ(network.play(5000, 1ms, mixed), "many_sourcesport_scan");
  EXPECT_GT(network.flows.counts().evicted, 4800U);
}

TEST(a_registered_domain, has_one_label_more_than_its_public_suffix) {
  EXPECT_EQ(registered_domain("a.b.example.org"), "example.org");
  EXPECT_EQ(registered_domain("a.example.co.uk"), "example.co.uk");
  EXPECT_EQ(registered_domain("a.b.xy.io"), "xy.io");
  EXPECT_EQ(registered_domain("printer"), "printer");
  EXPECT_EQ(registered_domain("a.Example.GOB.mx"), "Example.GOB.mx");
  EXPECT_EQ(registered_domain("a.school.k12.ca.us"), "school.k12.ca.us");
  EXPECT_EQ(registered_domain("data.go.de"), "go.de");
  EXPECT_EQ(registered_domain("co.uk"), "co.uk");
}

TEST(a_registered_domain, is_the_same_with_the_dot_of_the_root) {
  traffic network;
  network.play(1, 1s, question("www.first.co.uk"));
  network.play(1, 1s, question("mail.first.co.uk."));
  EXPECT_EQ(network.row[feature::domain_names], 2);
  network.play(1, 1s, question("www.second.co.uk."));
  EXPECT_EQ(network.row[feature::domain_names], 1);
}

TEST(a_registered_domain, is_not_divided_by_a_private_entry_of_the_list) {
  EXPECT_EQ(registered_domain("data.github.io"), "github.io");
  EXPECT_EQ(registered_domain("data.more.r.appspot.com"), "appspot.com");
  EXPECT_EQ(registered_domain("data.blogspot.co.uk"), "blogspot.co.uk");
}

TEST(a_response_in_its_own_record, is_a_reflection_only_without_a_request) {
  const flow_record request{.key = {host(1), host(2), 50'000, 53, ip_udp},
                            .sent = {.packets = 1, .bytes = 100, .payload_bytes = 72},
                            .received = {.packets = 0, .bytes = 0, .payload_bytes = 0}};
  flow_record response = request;
  response.key = {host(2), host(1), 53, 50'000, ip_udp};
  traffic network;
  network.play(1, 1s, response);
  EXPECT_EQ(network.row[feature::is_reflection], 1);
  network.play(1, 1s, request);
  network.play(1, 1s, response);
  EXPECT_EQ(network.row[feature::is_reflection], 0);
}

}  // namespace
}  // namespace troupe::detection::played

#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

struct the_vote : testing::Test {
  // Returns the number of incidents so far.
  std::size_t suspect(engine_kind engine, threat kind, bool is_sure, int source = 1,
                      int target = 2) {
    flow_record record = attempt(source, target, 80);
    record.start = record.end = network.now;
    network.flows.add_evidence({.engine = engine,
                                .kind = kind,
                                .is_sure = is_sure,
                                .detector = std::string(name_of(kind))},
                               record);
    return network.opened.size();
  }
  traffic network;
};

TEST_F(the_vote, lets_a_model_alert_only_with_a_second_engine_on_the_same_pair) {
  EXPECT_EQ(suspect(engine_kind::models, threat::malware, true), 0U);
  EXPECT_EQ(suspect(engine_kind::models, threat::beacon, true), 0U);
  EXPECT_EQ(suspect(engine_kind::statistics, threat::beacon, false, 1, 3), 0U);
  EXPECT_EQ(suspect(engine_kind::models, threat::malware, true, 4), 0U);
  EXPECT_EQ(suspect(engine_kind::statistics, threat::scan, false, 4), 0U);
  EXPECT_EQ(suspect(engine_kind::statistics, threat::beacon, false), 1U);
}

TEST_F(the_vote, closes_an_incident_after_an_hour_without_evidence) {
  EXPECT_EQ(suspect(engine_kind::rules, threat::flood, true), 1U);
  network.now += 1h;
  EXPECT_EQ(suspect(engine_kind::rules, threat::flood, true, 7), 1U);
  network.now += 1h + 1ms;
  ASSERT_EQ(suspect(engine_kind::rules, threat::flood, true), 2U);
  EXPECT_NE(network.opened[0].id, network.opened[1].id);
}

TEST_F(the_vote, announces_a_grave_rule_once_although_a_milder_incident_is_open) {
  ASSERT_EQ(suspect(engine_kind::statistics, threat::beacon, true), 1U);
  flow_record record = attempt(1, 3, 80);
  record.start = record.end = network.now + 1min;
  const evidence grave{.engine = engine_kind::rules,
                       .kind = threat::malware,
                       .level = severity::critical,
                       .is_sure = true};
  network.flows.add_evidence(grave, record);
  network.flows.add_evidence(grave, record);
  ASSERT_EQ(network.opened.size(), 2U);
  EXPECT_EQ(network.opened.back().level, severity::critical);
}

TEST_F(the_vote, applies_the_silence_of_an_alert_at_once) {
  ASSERT_EQ(suspect(engine_kind::rules, threat::scan, true), 1U);
  suspect(engine_kind::rules, threat::scan, true, 5);
  network.flows.set_silences({*silence::parse(network.opened[0].silence)});
  EXPECT_EQ(network.flows.open_incidents().size(), 1U);
  EXPECT_EQ(suspect(engine_kind::rules, threat::scan, true), 2U);
  EXPECT_EQ(network.flows.counts().silenced, 1U);
}

TEST_F(the_vote, sums_up_the_scanners_of_one_target_after_the_fifth) {
  for (int source = 10; source < 100; ++source)
    suspect(engine_kind::statistics, threat::scan, true, source);
  ASSERT_EQ(network.opened.size(), 6U);
  EXPECT_EQ(network.opened.back().level, severity::low);
}

TEST(an_engine, that_fails_abstains_and_the_others_go_on) {
  const auto broken = [](const batch_ptr&) { return error{errc::bad_input, "gone"}; };
  const auto sure = [](const batch_ptr&) { return findings{{{.is_sure = true}}}; };
  pipeline flows({.engines = {{"ddos", broken}, {"rules", sure}}});
  flows.add(attempt(1, 2, 80));
  flows.flush();
  EXPECT_EQ(flows.open_incidents().size(), 1U);
  EXPECT_EQ(flows.counts().engines["ddos"].abstentions, 1U);
  EXPECT_EQ(flows.counts().engines["ddos"].last_error, "gone");
}

}  // namespace
}  // namespace troupe::detection::played

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <random>
#include <stop_token>
#include <string>

#include "actors/apps/discovery/pipeline/classifier/training.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

constexpr std::uint64_t seed = 5;

const classifier_model& toy_model() {
  static const classifier_model model = *toy::train(toy::six_protocols(seed), {});
  return model;
}

class a_classifier : public testing::Test {
 protected:
  labelled_flow alpha(transport l4 = transport::udp) {
    return toy::flow_of("alpha", {0xaa, 0x01, 0x00, 0x10}, l4, random);
  }
  labelled_flow beta() {
    return toy::flow_of("beta", {0xbb, 0x02, 0x01, 0x20}, transport::udp, random);
  }
  labelled_flow noise() { return toy::flow_of("noise", {}, transport::udp, random); }

  std::mt19937_64 random{99};
};

void append_flow(traffic_group& group, const labelled_flow& source) {
  flow new_flow;
  new_flow.l4 = source.l4;
  new_flow.opening = source.opening;
  for (segment& segment : new_flow.opening) {
    segment.offset += static_cast<std::uint32_t>(group.opening_bytes.size());
  }
  group.opening_bytes.insert(group.opening_bytes.end(), source.bytes.begin(), source.bytes.end());
  group.flows.push_back(std::move(new_flow));
}

TEST_F(a_classifier, names_a_flow_of_a_known_protocol) {
  const auto answer = classify_flow(toy_model(), alpha().view());
  EXPECT_EQ(answer.label, "alpha");
  EXPECT_GE(answer.confidence, toy_model().rule.threshold);
  ASSERT_EQ(answer.candidates.size(), 3U);
  EXPECT_EQ(answer.candidates[0].confidence, answer.confidence);
  EXPECT_GE(answer.candidates[1].confidence, answer.candidates[2].confidence);
}

TEST_F(a_classifier, names_the_bytes_that_support_the_label) {
  const auto answer = classify_flow(toy_model(), alpha().view());
  ASSERT_FALSE(answer.evidence.empty());
  EXPECT_EQ(answer.evidence.front(),
            "message 1 begins aa 01 00 10 (seen in 8 of 8 alpha captures)");
}

TEST_F(a_classifier, decides_after_the_first_message_if_the_confidence_is_high_enough) {
  classifier_model quick = toy_model();
  quick.rule.early_threshold = quick.rule.threshold;
  const auto early = classify_flow(quick, alpha().view());
  EXPECT_EQ(early.segments_used, 1U);
  EXPECT_EQ(early.packets_used, 1U);
  quick.rule.early_threshold = 2;
  EXPECT_EQ(classify_flow(quick, alpha().view()).segments_used, 4U);
}

TEST_F(a_classifier, abstains_on_noise) {
  for (int i = 0; i < 50; ++i) {
    const auto answer = classify_flow(toy_model(), noise().view());
    EXPECT_FALSE(answer.label.has_value());
    EXPECT_LT(answer.confidence, toy_model().rule.threshold);
  }
}

TEST_F(a_classifier, abstains_without_payload_and_gives_the_reason) {
  const auto answer = classify_flow(toy_model(), {transport::udp, {}, {}});
  EXPECT_FALSE(answer.label.has_value());
  EXPECT_EQ(answer.confidence, 0);
  ASSERT_EQ(answer.evidence.size(), 1U);
  EXPECT_EQ(answer.evidence[0], "abstained: no payload");
}

TEST_F(a_classifier, abstains_on_fewer_than_four_bytes_and_gives_the_reason) {
  for (const std::size_t size : {1U, 2U, 3U}) {
    auto flow = alpha();
    flow.opening.resize(1);
    flow.opening[0].size = flow.opening[0].wire_size = static_cast<std::uint32_t>(size);
    const auto answer = classify_flow(toy_model(), flow.view());
    EXPECT_FALSE(answer.label.has_value());
    EXPECT_EQ(answer.confidence, 0);
    ASSERT_FALSE(answer.evidence.empty());
    EXPECT_NE(answer.evidence[0].find("too little to tell"), std::string::npos);
  }
}

TEST_F(a_classifier, abstains_on_fewer_than_eight_bytes_if_the_transport_is_unknown) {
  auto flow = alpha(transport::none);
  flow.opening.resize(1);
  flow.opening[0].size = flow.opening[0].wire_size = 7;
  EXPECT_FALSE(classify_flow(toy_model(), flow.view()).label.has_value());
}

TEST_F(a_classifier, abstains_on_a_single_repeated_byte) {
  labelled_flow flow;
  flow.l4 = transport::udp;
  toy::append_message(flow, std::vector<std::uint8_t>(40, 0xaa));
  EXPECT_FALSE(classify_flow(toy_model(), flow.view()).label.has_value());
}

TEST_F(a_classifier, is_not_more_confident_if_the_transport_is_unknown) {
  for (int i = 0; i < 50; ++i) {
    const auto known = toy::flow_of("some", {0xaa, 0x01}, transport::udp, random);
    auto guessed = known;
    guessed.l4 = transport::none;
    EXPECT_LE(classify_flow(toy_model(), guessed.view()).confidence,
              classify_flow(toy_model(), known.view()).confidence);
  }
}

TEST_F(a_classifier, orders_candidates_by_descending_confidence) {
  for (int i = 0; i < 50; ++i) {
    const auto answer = classify_flow(toy_model(), i % 2 == 0 ? noise().view() : alpha().view());
    for (std::size_t index = 1; index < answer.candidates.size(); ++index) {
      EXPECT_LE(answer.candidates[index].confidence, answer.candidates[index - 1].confidence);
    }
  }
}

TEST_F(a_classifier, abstains_on_a_transport_that_was_not_in_training) {
  const auto answer = classify_flow(toy_model(), alpha(transport::ethernet).view());
  EXPECT_FALSE(answer.label.has_value());
  EXPECT_EQ(answer.confidence, 0);
}

TEST_F(a_classifier, names_a_flow_even_if_the_transport_is_unknown) {
  EXPECT_EQ(classify_flow(toy_model(), alpha(transport::none).view()).label, "alpha");
}

TEST_F(a_classifier, a_port_supports_a_name_but_gives_none_by_itself) {
  auto flow = alpha();
  flow.ports = {40'000, 100};
  EXPECT_EQ(classify_flow(toy_model(), flow.view()).evidence.back(),
            "port 100 (seen in 8 of 8 alpha captures)");
  flow.ports = {40'000, 101};
  EXPECT_EQ(classify_flow(toy_model(), flow.view()).label, "alpha");
  auto unknown = noise();
  unknown.ports = flow.ports;
  EXPECT_FALSE(classify_flow(toy_model(), unknown.view()).label);
}

TEST_F(a_classifier, takes_the_protocol_that_a_header_declares_and_says_so) {
  traffic_group group;
  append_flow(group, alpha());
  group.flows[0].declared = {"ICMP", "the header has IP protocol 1"};
  const auto overall = classify(toy_model(), group, {}).overall;
  EXPECT_EQ(overall.label, "ICMP");
  EXPECT_EQ(overall.named_by, verdict::source::header);
}

TEST_F(a_classifier, ignores_addresses_and_the_name_of_the_group) {
  traffic_group plain;
  append_flow(plain, alpha());
  traffic_group named = plain;
  named.server_port = 53;
  named.name = "UDP/53";
  named.flows[0].client = "192.0.2.1:1024";
  named.flows[0].server = "192.0.2.2:53";
  named.flows[0].opener_seen = true;
  EXPECT_EQ(classify(toy_model(), plain, {}), classify(toy_model(), named, {}));
}

TEST_F(a_classifier, ignores_the_direction_of_messages) {
  labelled_flow flow = alpha();
  const auto before = classify_flow(toy_model(), flow.view());
  for (segment& segment : flow.opening) {
    segment.dir = segment.dir == direction::client_to_server ? direction::server_to_client
                                                             : direction::client_to_server;
  }
  EXPECT_EQ(classify_flow(toy_model(), flow.view()), before);
}

TEST_F(a_classifier, gives_a_verdict_for_each_flow_and_one_for_the_group) {
  traffic_group group;
  for (int i = 0; i < 3; ++i) append_flow(group, alpha());
  append_flow(group, beta());
  const auto result = classify(toy_model(), group, {});
  ASSERT_EQ(result.flows.size(), 4U);
  EXPECT_EQ(result.flows[3].label, "beta");
  ASSERT_GE(result.overall.candidates.size(), 2U);
  EXPECT_EQ(result.overall.candidates[0].label, "alpha");
  EXPECT_EQ(result.overall.candidates[1].label, "beta");
  EXPECT_LT(result.overall.confidence, result.flows[0].confidence);
  EXPECT_FALSE(result.cut_short);
  EXPECT_EQ(result.model, toy_model().name);
}

TEST_F(a_classifier, names_the_protocol_of_a_group_whose_flows_agree) {
  traffic_group group;
  for (int i = 0; i < 3; ++i) append_flow(group, alpha());
  const auto result = classify(toy_model(), group, {});
  EXPECT_EQ(result.overall.label, "alpha");
  EXPECT_FALSE(result.overall.evidence.empty());
}

TEST_F(a_classifier, abstains_on_an_empty_group) {
  const auto result = classify(toy_model(), traffic_group{}, {});
  EXPECT_FALSE(result.overall.label.has_value());
  EXPECT_FALSE(result.overall.evidence.empty());
}

TEST_F(a_classifier, gives_a_group_the_reason_for_which_all_its_flows_abstained) {
  auto flow = alpha();
  flow.opening.resize(1);
  flow.opening[0].size = flow.opening[0].wire_size = 1;
  traffic_group group;
  append_flow(group, flow);
  const auto result = classify(toy_model(), group, {});
  EXPECT_FALSE(result.overall.label.has_value());
  EXPECT_EQ(result.overall.evidence, result.flows[0].evidence);
}

TEST_F(a_classifier, stops_on_request_and_marks_the_result_as_cut_short) {
  traffic_group group;
  append_flow(group, alpha());
  std::stop_source stop;
  stop.request_stop();
  const auto result = classify(toy_model(), group, {quality_mode::balanced, 0, stop.get_token()});
  EXPECT_TRUE(result.cut_short);
  ASSERT_EQ(result.flows.size(), 1U);
  EXPECT_FALSE(result.flows[0].label.has_value());
}

TEST_F(a_classifier, confidences_of_random_flows_are_probabilities) {
  constexpr std::uint64_t random_seed = 424'242;
  SCOPED_TRACE("seed " + std::to_string(random_seed));
  random.seed(random_seed);
  flow_classifier classifier(toy_model());
  for (int i = 0; i < 500; ++i) {
    labelled_flow flow;
    flow.l4 = random() % 2 == 0 ? transport::udp : transport::tcp;
    for (std::uint64_t messages = random() % 9; messages > 0; --messages) {
      toy::append_message(flow, toy::random_bytes(random, random() % 80));
    }
    const auto answer = classifier.classify(flow.view());
    double sum = 0;
    for (const auto& candidate : answer.candidates) sum += candidate.confidence;
    EXPECT_GE(answer.confidence, 0);
    EXPECT_LE(sum, 1 + 1e-9);
    EXPECT_LE(answer.segments_used, 6U);
  }
}

}  // namespace
}  // namespace troupe::classifier

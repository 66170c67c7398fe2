#include "actors/apps/discovery/pipeline/classifier/own_names.hpp"

#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/classifier/unknown_groups.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/toy_flows.hpp"

namespace troupe::classifier {
namespace {

class unnamed_flows : public testing::Test {
 protected:
  labelled_flow pump() {
    return toy::flow_of("", {0x77, 0x31, 0x42, 0x99}, transport::udp, random);
  }
  labelled_flow noise() { return toy::flow_of("", {}, transport::udp, random); }
  std::vector<own_name> taught() {
    return {*learn_own_name("pump", std::vector{pump(), pump()}, {})};
  }

  std::mt19937_64 random{1};
};

TEST_F(unnamed_flows, a_name_from_one_capture_matches_its_protocol_only) {
  const auto names = taught();
  EXPECT_EQ(match_own_names(names, pump().view(), "").value().label, "pump");
  EXPECT_FALSE(match_own_names(names, noise().view(), ""));
  EXPECT_FALSE(match_own_names(names, {}, ""));
}

TEST_F(unnamed_flows, an_own_name_replaces_only_a_label_that_its_examples_had) {
  EXPECT_FALSE(match_own_names(taught(), pump().view(), "DNS"));
  auto example = pump();
  example.label = "DNS";
  EXPECT_TRUE(match_own_names(std::vector{*learn_own_name("pump", {&example, 1}, {})},
                              pump().view(), "DNS"));
}

TEST_F(unnamed_flows, a_single_message_teaches_nothing) {
  auto example = pump();
  example.opening.resize(1);
  EXPECT_FALSE(learn_own_name("pump", {&example, 1}, {}));
}

TEST_F(unnamed_flows, a_file_of_names_is_read_back_and_rejected_if_it_is_cut) {
  const auto names = taught();
  const auto file = encode_own_names(names);
  EXPECT_EQ(*decode_own_names(file), names);
  for (std::size_t size = 0; size < file.size(); ++size)
    EXPECT_FALSE(decode_own_names(file.substr(0, size))) << size;
  auto newer = file;
  ++newer.at(std::string_view("TROUPE NAMES").size());
  EXPECT_TRUE(decode_own_names(newer).error().text.starts_with("the own names have version 3"));
}

TEST_F(unnamed_flows, flows_that_begin_alike_share_a_group_that_outlasts_single_flows) {
  unknown_groups groups;
  EXPECT_EQ(groups.add(pump().view(), "UDP/1"), 1U);
  EXPECT_EQ(groups.add(pump().view(), "UDP/2"), 1U);
  for (int i = 0; i < 300; ++i) EXPECT_NE(groups.add(noise().view(), std::to_string(i)), 1U);
  EXPECT_EQ(groups.largest_first().size(), 256U);
  EXPECT_EQ(groups.largest_first().front().number, 1U);
}

}  // namespace
}  // namespace troupe::classifier

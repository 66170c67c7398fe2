#include "actors/apps/discovery/pipeline/grammar_training/boundary_scores.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

namespace troupe::grammar {
namespace {

/// A protocol with one message that has fields of these sizes. `gaps` has the indices of the gaps.
labelled_protocol truth_of(const std::vector<std::uint32_t>& sizes,
                           const std::vector<std::size_t>& gaps = {}) {
  labelled_protocol out;
  out.traffic.flows.resize(1);
  out.types = {"only"};
  auto& fields = out.fields.emplace_back();
  std::uint32_t end = 0;
  for (const auto size : sizes) {
    const bool gap = std::ranges::find(gaps, fields.size()) != gaps.end();
    fields.push_back({.offset = end, .size = size, .name = "", .type = gap ? "gap" : "uint"});
    end += size;
  }
  out.traffic.bytes.resize(end, 1);
  message message;
  message.size = end;
  out.traffic.messages.push_back(message);
  return out;
}

/// A format of one type with fields of these sizes.
format found_of(const std::vector<std::uint32_t>& sizes) {
  format out;
  message_type type;
  type.name = "type";
  for (const auto size : sizes) {
    field field;
    field.size.bytes = size;
    field.kind = field_kind::opaque;
    type.elements.push_back({field});
  }
  out.types.push_back(type);
  return out;
}

TEST(boundary_scores, the_true_fields_score_one_without_false_boundaries) {
  const auto scores = score_boundaries(found_of({2, 1, 4}), truth_of({2, 1, 4}));
  EXPECT_DOUBLE_EQ(scores.f1, 1);
  EXPECT_DOUBLE_EQ(scores.false_rate, 0);
  EXPECT_DOUBLE_EQ(scores.fms, 1);
  EXPECT_DOUBLE_EQ(scores.perfection, 1);
}

TEST(boundary_scores, a_boundary_one_byte_off_counts_for_the_format_match_score_only) {
  // The true boundaries in 10 bytes are 2, 4 and 8; 2 and 7 are found. 7 is near enough to count
  // for 8.
  const auto scores = score_boundaries(found_of({2, 5, 3}), truth_of({2, 2, 4, 2}));
  EXPECT_DOUBLE_EQ(scores.f1, 2.0 / 5);
  EXPECT_DOUBLE_EQ(scores.false_rate, 1.0 / 6);
  EXPECT_DOUBLE_EQ(scores.fms, std::exp(-1.0 / 9) * (1 + std::exp(-0.25)) / 3);
  EXPECT_DOUBLE_EQ(scores.perfection, 1.0 / 4);
}

TEST(boundary_scores, a_field_that_is_cut_inside_is_not_perfect_and_a_gap_is_no_field) {
  EXPECT_DOUBLE_EQ(score_boundaries(found_of({1, 1, 2}), truth_of({2, 2})).perfection, 0.5);
  EXPECT_DOUBLE_EQ(score_boundaries(found_of({1, 1, 2}), truth_of({2, 2}, {0})).perfection, 1);
}

TEST(boundary_scores, a_message_of_one_field_is_perfect_when_it_is_left_whole) {
  const auto scores = score_boundaries(found_of({3}), truth_of({3}));
  EXPECT_DOUBLE_EQ(scores.f1, 0);  // there is no boundary to find
  EXPECT_DOUBLE_EQ(scores.perfection, 1);
}

}  // namespace
}  // namespace troupe::grammar

#include "actors/apps/discovery/pipeline/questions/comparison.hpp"

#include <gtest/gtest.h>

#include <functional>

#include "actors/apps/discovery/pipeline/questions/candidate_choice.hpp"
#include "actors/apps/discovery/pipeline/questions/candidate_search.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/device_traffic.hpp"

namespace troupe::questions {
namespace {

using namespace troupe::test;

/// Returns the contrast of one byte, given its values in each recording.
std::optional<contrast> contrast_of(const std::vector<std::vector<double>>& values,
                                    const experiment& order = {{0, 1}, 2}) {
  value_trace trace;
  for (std::size_t recording = 0; recording < values.size(); ++recording)
    for (const double value : values[recording]) trace.samples.push_back({{}, recording, value});
  return find_contrast(trace, order);
}

TEST(contrast, a_switch_differs_and_more_messages_are_more_evidence) {
  const contrast few = contrast_of({{0x01}, {0x41}}).value();
  const contrast many = contrast_of({{0x01, 0x01, 0x01}, {0x41, 0x41, 0x41}}).value();
  EXPECT_EQ(many.kind, change_kind::differs);
  EXPECT_EQ(many.mask, 0x40);
  EXPECT_TRUE(many.is_steady);
  EXPECT_GT(many.bits, few.bits);
}

TEST(contrast, a_pedal_moves_as_often_as_it_leaves_its_rest) {
  const contrast found = contrast_of({{0, 0, 0, 0, 0, 0}, {0, 30, 60, 0, 40, 0}}).value();
  EXPECT_EQ(found.kind, change_kind::moves);
  EXPECT_EQ(found.state, 1U);
  EXPECT_EQ(found.episodes, 2U);
  EXPECT_EQ(found.news.size(), 3U);
}

TEST(contrast, there_is_none_if_both_states_have_the_same_values) {
  EXPECT_FALSE(contrast_of({{1, 9, 1, 9}, {9, 9, 1, 1}}));
}

TEST(contrast, a_repeated_state_confirms_a_value_that_returns_and_removes_one_that_does_not) {
  const experiment back{{0, 1, 0}, 2};
  EXPECT_GT(contrast_of({{50, 50}, {90, 90}, {50, 50}}, back).value().bits,
            contrast_of({{50, 50}, {90, 90}}).value().bits);
  EXPECT_FALSE(contrast_of({{50, 50}, {90, 90}, {90, 90}}, back));
}

TEST(contrast, a_step_of_up_to_a_quarter_may_be_drift) {
  EXPECT_TRUE(contrast_of({{80, 80}, {100, 100}}).value().may_drift);
  EXPECT_FALSE(contrast_of({{80, 80}, {101, 101}}).value().may_drift);
  EXPECT_FALSE(contrast_of({{0, 0}, {1, 1}}).value().may_drift);
}

/// The first half of the messages belongs to one state, and the second half to another.
std::vector<stated_message> in_two_states(const std::vector<payload>& messages) {
  std::vector<stated_message> out;
  out.reserve(messages.size());
  for (const payload& bytes : messages) out.push_back({bytes, 2 * out.size() / messages.size()});
  return out;
}

TEST(message_classes, a_size_that_only_one_state_has_is_no_class) {
  const std::vector<payload> messages{{1, 2}, {1, 2, 3}, {1}, {1, 3}};
  const std::vector<message_class> classes = classes_by_size(in_two_states(messages));
  ASSERT_EQ(classes.size(), 1U);
  EXPECT_EQ(classes[0].members, (std::vector<std::uint32_t>{0, 3}));
  EXPECT_EQ(classes[0].clauses.at(0).text(), "the size is 2");
}

TEST(message_classes, the_pages_of_a_report_are_divided_by_their_number_and_then_stay_whole) {
  const std::vector<payload> messages{{9, 1, 7, 7}, {9, 2, 7, 8}, {9, 1, 7, 7}, {9, 2, 7, 8}};
  const std::vector<stated_message> stated = in_two_states(messages);
  const auto pages = divide_classes(classes_by_size(stated), stated, division_aim::like_messages);
  ASSERT_EQ(pages.size(), 2U);
  EXPECT_EQ(pages[1].members, (std::vector<std::uint32_t>{1, 3}));
  EXPECT_EQ(pages[1].clauses.back().text(), "byte 1 is 0x02");
  EXPECT_EQ(divide_classes(pages, stated, division_aim::like_messages), pages);
}

TEST(message_classes, a_changed_message_among_repeated_ones_forms_a_class_with_its_twin) {
  std::vector<payload> messages(18);
  for (unsigned index = 0; index < 18; ++index) messages[index] = big(index % 9, 2) + big(7, 1);
  messages[13][2] = 8;
  const message_class twins = classes_of_twins(in_two_states(messages)).at(8);
  EXPECT_EQ(twins.members, (std::vector<std::uint32_t>{4, 13}));
  EXPECT_EQ(twins.clauses, (std::vector<class_clause>{{1, 0xff, {4}}}));
  messages[14][2] = 8;
  EXPECT_TRUE(classes_of_twins(in_two_states(messages)).empty());
}

TEST(message_classes, a_clause_reads_its_bits_and_knows_a_missing_byte) {
  class_clause clause{1, 0x07, {4}};
  EXPECT_EQ(clause.value_in(payload{0, 0x9c}), 4U);
  clause.values.push_back(clause.value_in(payload{0}));
  EXPECT_EQ(clause.text(), "byte 1 & 0x07 is 0x04 or missing");
}

/// An experiment with one group of messages.
class comparing : public testing::Test {
 protected:
  void record(std::size_t state, const std::vector<payload>& messages) {
    captures_.add(group_of(messages), order_.state_of.size());
    order_.state_of.push_back(state);
    order_.state_count = std::max(order_.state_count, state + 1);
    counts_.push_back(messages.size());
  }

  void record(std::size_t state, unsigned count, const std::function<payload(unsigned)>& message) {
    std::vector<payload> messages;
    messages.reserve(count);
    for (unsigned index = 0; index < count; ++index) messages.push_back(message(index));
    record(state, messages);
  }

  [[nodiscard]] parsed_traffic parsed() const { return {captures_.group, infer(captures_.group)}; }

  [[nodiscard]] std::vector<difference> ranking() const {
    comparison compared(order_, counts_);
    compared.add(0, captures_, parsed());
    return compared.ranking();
  }

  experiment order_;
  joined_recordings captures_;
  std::vector<std::size_t> counts_;
};

TEST_F(comparing, a_group_knows_the_state_and_the_checksum_of_each_message) {
  const std::vector<payload> messages = battery_messages();
  record(0, {messages.begin(), messages.begin() + 30});
  record(1, {messages.begin() + 30, messages.end()});
  const parsed_traffic traffic = parsed();
  const compared_group group(order_, captures_, traffic);
  EXPECT_EQ(group.messages.at(29).state, 0U);
  EXPECT_EQ(group.messages.at(30).state, 1U);
  candidate_difference last_byte;
  last_byte.change = {.kind = change_kind::only_in, .bits = 10, .news = {{31, 13, 1}}};
  group.discount_role(last_byte);
  EXPECT_EQ(last_byte.role, "checksum");
  EXPECT_LT(last_byte.change.bits, 0);
}

TEST_F(comparing, of_the_readings_that_the_search_has_of_one_change_a_single_one_is_chosen) {
  for (const unsigned state : {0U, 1U})
    record(state, 12, [&](unsigned index) {
      return index % 2 == 0 ? payload{1, 7, 7, 7} : payload{2, 9} + big(state << 6U, 1) + big(9, 3);
    });
  const parsed_traffic traffic = parsed();
  const compared_group group(order_, captures_, traffic);
  const found_candidates searched = search_candidates(group, counts_);
  EXPECT_GT(searched.candidates.size(), 1U);
  EXPECT_EQ(searched.restless_bytes, 0U);
  const std::vector<candidate_difference> chosen = choose_candidates(group, searched.candidates);
  ASSERT_EQ(chosen.size(), 1U);
  EXPECT_EQ(chosen[0].example, (payload{2, 9, 0x40, 0, 0, 9}));
  EXPECT_EQ(chosen[0].neighbour, (payload{2, 9, 0, 0, 0, 9}));
}

TEST_F(comparing, a_steady_bit_beats_a_number_that_drifts_and_a_repeated_state_removes_that) {
  auto ranking_after = [&, step = 0U](unsigned state) mutable {
    record(state, 12, [&](unsigned) {
      ++step;
      return payload{0xa5, 1} + big(500 + 9 * step + step % 4, 2) + payload{0xff} +
             big(0x41 | state << 2U, 1);
    });
    return ranking();
  };
  EXPECT_TRUE(ranking_after(0).empty());
  const difference first = ranking_after(1).at(0);
  EXPECT_EQ(first.field.offset, 5U);
  EXPECT_EQ(first.change.mask, 4);
  EXPECT_EQ(first.values, (std::vector<std::string>{"0x41", "0x45"}));
  EXPECT_EQ(ranking_after(0).size(), 1U);
}

TEST_F(comparing, a_byte_that_may_have_drifted_is_not_sure_until_it_returns_with_its_state) {
  // It stands still in both recordings, flickers in the second, or is noise in both.
  using values = std::vector<unsigned>;
  for (const auto& [before, after] :
       {std::pair(values{50}, values{54}), std::pair(values{50}, values{50, 50, 55}),
        std::pair(values{20, 22, 21, 20, 21}, values{91, 90, 92, 90})}) {
    std::tie(order_, captures_, counts_) =
        std::tuple<experiment, joined_recordings, std::vector<std::size_t>>{};
    const auto score_after = [&](std::size_t state, const values& cycle) {
      record(state, 60, [&](unsigned index) {
        return payload{0xa5, 1} + big(cycle[index % cycle.size()], 1) + payload{0};
      });
      const std::vector<difference> ranked = ranking();
      return ranked.empty() ? 0 : ranked[0].score;
    };
    score_after(0, before);
    const double score = score_after(1, after);
    EXPECT_GT(score, 0) << after[0];
    EXPECT_LT(score, comparison::sure_score) << after[0];
    EXPECT_GE(score_after(0, before), comparison::sure_score) << after[0];
  }
}

/// Two different messages are too few for inference to recognise the checksum at their end.
payload with_crc(const payload& body) {
  const parser::checksum_function crc({.kind = checksum_relation::algorithm::crc,
                                       .bits = 16,
                                       .polynomial = 0x3d65,
                                       .init = 0x1234});
  return body + big(crc(body), 2);
}

TEST_F(comparing, a_switch_comes_before_the_unknown_checksum_right_behind_it) {
  record(0, std::vector(8, with_crc({0xa5, 3, 0, 0x36})));
  record(1, std::vector(8, with_crc({0xa5, 3, 0, 0x37})));
  const difference first = ranking().at(0);
  EXPECT_EQ(std::pair(first.field.offset, first.field.width), std::pair(3U, 1U));
}

TEST_F(comparing, a_button_comes_before_the_unknown_checksum_that_moves_with_it) {
  for (const unsigned state : {0U, 1U})
    record(state, 40, [&](unsigned index) {
      return with_crc(payload{0xa5} + big(index % 10 > 6 ? 0x36 + state : 0x36, 1) + big(3, 3));
    });
  EXPECT_EQ(ranking().at(0).field.offset, 1U);
}

TEST_F(comparing, a_last_byte_that_stands_still_behind_moving_bytes_is_no_checksum) {
  for (const unsigned state : {0U, 1U})
    record(state, 20, [&](unsigned index) {
      return big(0x36 + state, 2) + big(0, 2) + big(index * index % 7, 1) +
             big(state == 0 ? 0 : 0x5c, 2);
    });
  EXPECT_EQ(ranking().at(0).field.offset, 6U);
}

TEST_F(comparing, one_message_of_each_state_shows_a_setting_that_looks_like_a_counter) {
  for (unsigned state = 0; state < 8; ++state)
    record(state, {with_crc(payload{0x11, 0xda, 0x27} + big(0x15 + state, 1) + payload{0, 0xa0})});
  const difference first = ranking().at(0);
  EXPECT_EQ(first.field.offset, 3U);
  EXPECT_EQ(first.role, "");
}

TEST_F(comparing,
       one_message_of_each_state_shows_the_changed_bytes_without_their_constant_neighbours) {
  for (unsigned state = 0; state < 3; ++state) record(state, {big(0xa5013607 + 0x101 * state, 4)});
  EXPECT_EQ(ranking().at(0).field.offset, 2U);
}

TEST_F(comparing, a_type_that_is_sent_once_among_many_others_is_a_candidate) {
  const auto poll = [](unsigned index) { return big(1 + index % 6, 1) + big(7, 1 + index % 6); };
  record(0, 30, poll);
  record(1, 30, [&](unsigned index) { return index == 29 ? text("reset now!") : poll(index); });
  EXPECT_EQ(ranking().at(0).example, text("reset now!"));
}

}  // namespace
}  // namespace troupe::questions

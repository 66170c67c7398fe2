// The plain classes behind the keys in memory.

#include <troupe/rng.hpp>

#include <gtest/gtest.h>

#include <deque>
#include <set>

#include "messages/timer_schedule.hpp"
#include "runtime/service/keys/key_names.hpp"
#include "runtime/service/keys/lane_timing.hpp"
#include "runtime/service/keys/mailbox_bounds.hpp"
#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/keys/shedding_rule.hpp"
#include "runtime/service/policies/success_tally.hpp"

namespace troupe::detail {
namespace {

using namespace std::chrono_literals;

constexpr time_point noon{12h};

class a_mailbox : public testing::Test {
 protected:
  key_message& add_send(bool is_waiting = true) {
    key_message& send = sends_.emplace_back(message_kind::send, log_context{}, nullptr);
    box_.push(send, is_waiting);
    return send;
  }
  mailbox_call& make_call(call_attributes attributes = {}, time_point sent = noon,
                          message_kind kind = message_kind::outside_call) {
    mailbox_call& call = calls_.emplace_back(
        kind, log_context{}, std::make_shared<const call_attributes>(std::move(attributes)));
    call.sent = sent;
    call.deadline = sent + 100ms;
    return call;
  }
  mailbox_call& add_call(const std::string& caller = {}) {
    mailbox_call& call = make_call({.caller = caller});
    box_.push(call, true);
    return call;
  }

  std::deque<key_message> sends_;
  std::deque<mailbox_call> calls_;
  mailbox box_;
};

TEST_F(a_mailbox, keeps_the_order_when_the_first_a_middle_or_the_last_message_leaves) {
  key_message& popped = add_send();
  mailbox_call& first = add_call();
  key_message& kept = add_send();
  mailbox_call& middle = add_call();
  key_message& also_kept = add_send();
  mailbox_call& last = add_call();
  EXPECT_EQ(&box_.pop_send(), &popped);
  EXPECT_EQ(box_.before(first), nullptr);
  for (mailbox_call* const call : {&middle, &first, &last}) box_.remove(*call);
  EXPECT_EQ(box_.before(also_kept), &kept);
  EXPECT_EQ(&box_.pop_send(), &kept);
  EXPECT_EQ(&box_.pop_send(), &also_kept);
  EXPECT_EQ(box_.first(), nullptr);
  EXPECT_EQ(box_.last(), nullptr);
  EXPECT_EQ(box_.waiting(), 0U);
}

TEST_F(a_mailbox, counts_only_waiting_messages_and_forgets_its_callers_with_the_last_call) {
  add_send(false);
  EXPECT_EQ(box_.waiting(), 0U);
  mailbox_call& call = add_call("ann");
  mailbox_call& admitted = make_call({}, noon, message_kind::admitted_call);
  box_.push(admitted, true);
  EXPECT_EQ(box_.waiting(), 2U);
  EXPECT_EQ(box_.calls()->outside, 1U);
  EXPECT_EQ(box_.calls()->admitted, 1U);
  EXPECT_EQ(box_.calls()->by_caller, (std::map<std::string, std::size_t>{{"ann", 1}}));
  box_.remove(call);
  box_.remove(admitted);
  EXPECT_EQ(box_.calls(), nullptr);
}

TEST_F(a_mailbox, may_have_as_many_sends_as_are_free_and_a_quarter_of_all_if_the_sender_waits) {
  mailbox_bounds bounds(1, {.messages = 8, .outside_calls = 8});
  const auto fill = [&](mailbox& box, message_kind kind, bool sender_waits) {
    while (bounds.has_room(box, kind, sender_waits))
      bounds.push(box, sends_.emplace_back(kind, log_context{}, nullptr), 0);
    return box.waiting();
  };
  mailbox second;
  mailbox third;
  EXPECT_EQ(fill(box_, message_kind::send, true), 2U);
  EXPECT_EQ(fill(box_, message_kind::send, false), 4U);
  EXPECT_EQ(fill(second, message_kind::send, false), 2U);
  EXPECT_EQ(fill(third, message_kind::send, false), 1U);
  EXPECT_EQ(fill(third, message_kind::notice, false), 5U);
  EXPECT_TRUE(bounds.has_room_for_outside(third, make_call()));
  bounds.remove(box_, *box_.first(), 0);
  EXPECT_EQ(bounds.waiting(), 10U);
}

TEST_F(a_mailbox, that_is_short_has_room_beside_many_full_ones) {
  mailbox_bounds bounds(1, {.messages = 64UZ * 200, .outside_calls = 8});
  std::array<mailbox, 16> boxes;
  for (mailbox& box : boxes) {
    while (bounds.has_room(box, message_kind::send, false))
      bounds.push(box, sends_.emplace_back(message_kind::send, log_context{}, nullptr), 0);
    EXPECT_GE(box.waiting(), 16U);
  }
  EXPECT_EQ(boxes.back().waiting(), 16U);
}

using the_shedding_rule = a_mailbox;

TEST_F(the_shedding_rule, lets_a_burst_wait_until_its_oldest_call_has_used_a_quarter_of_the_time) {
  add_call();
  add_call();
  const auto sheds = [&](duration turn_time, time_point now) {
    return would_wait_too_long(box_, make_call({}, now), turn_time, now);
  };
  EXPECT_FALSE(sheds(1s, noon + 25ms));
  EXPECT_TRUE(sheds(1s, noon + 25ms + 1ns));
  EXPECT_FALSE(sheds(50ms, noon + 30ms));
  EXPECT_TRUE(sheds(50ms + 1ns, noon + 30ms));
}

TEST_F(the_shedding_rule, keeps_half_of_the_time_free_for_a_second_after_an_overload) {
  add_call();
  EXPECT_EQ(make_room_for(box_, make_call(), noon), nullptr);
  const auto sheds = [&](duration turn_time, time_point now, call_priority priority = {}) {
    return would_wait_too_long(box_, make_call({.priority = priority}, now), turn_time, now);
  };
  EXPECT_FALSE(sheds(50ms, noon));
  EXPECT_TRUE(sheds(50ms + 1ns, noon + 1s - 1ns));
  EXPECT_FALSE(sheds(50ms + 1ns, noon + 1s));
  EXPECT_FALSE(sheds(1h, noon, call_priority::urgent));
}

TEST_F(the_shedding_rule, makes_room_with_the_newest_call_of_a_caller_that_has_two_more) {
  add_call("large");
  add_call("large");
  add_call("small");
  EXPECT_EQ(make_room_for(box_, make_call({.caller = "small"}), noon), nullptr);
  const mailbox_call& newest = add_call("large");
  box_.push(make_call({.caller = "large", .priority = call_priority::urgent}), true);
  EXPECT_EQ(make_room_for(box_, make_call({.caller = "small"}), noon), &newest);
  EXPECT_EQ(make_room_for(box_, make_call({.caller = "large"}), noon), nullptr);
}

TEST_F(the_shedding_rule, gives_up_a_first_call_that_is_too_late_only_for_another_one) {
  const mailbox_call& first = add_call();
  EXPECT_FALSE(check_first_call(box_, first, 1s, noon + 99ms));
  EXPECT_EQ(check_first_call(box_, first, 0s, noon + 100ms).code, errc::deadline_exceeded);
  add_call();
  EXPECT_FALSE(check_first_call(box_, first, 1s, noon + 50ms));
  EXPECT_FALSE(check_first_call(box_, first, 40ms, noon + 60ms));
  EXPECT_EQ(check_first_call(box_, first, 40ms + 1ns, noon + 60ms).code, errc::overloaded);
}

TEST(the_last_message_of_a_mailbox, can_overtake) {
  std::array messages{key_message(message_kind::send, {}, nullptr),
                      key_message(message_kind::send, {}, nullptr),
                      key_message(message_kind::command, {}, nullptr)};
  mailbox box;
  for (key_message& message : messages) {
    box.push(message, true);
    box.move_last_behind(messages[0]);
  }
  for (const std::size_t index : {0U, 2U, 1U}) EXPECT_EQ(&box.pop_send(), &messages.at(index));
  EXPECT_EQ(box.last(), nullptr);
}

TEST(the_usual_time, rises_only_with_the_second_slow_turn) {
  usual_time time(1us);
  time.record(5us);
  EXPECT_EQ(time.mean(), 1us);
  time.record(5us);
  EXPECT_EQ(time.mean(), 2us);
}

TEST(a_timer_schedule, gives_no_item_early_and_equal_times_in_the_order_of_setting) {
  std::array<scheduled_item, 2> items;
  timer_schedule<scheduled_item> schedule;
  EXPECT_EQ(schedule.next_due(), time_point::max());
  schedule.set(items[0], noon);
  schedule.set(items[1], noon);
  schedule.set(items[0], noon);
  EXPECT_EQ(schedule.take_due(noon - 1ns), nullptr);
  EXPECT_EQ(schedule.take_due(noon), &items[1]);
  EXPECT_EQ(schedule.take_due(noon), items.data());
  EXPECT_EQ(schedule.take_due(time_point::max()), nullptr);
}

TEST(a_timer_schedule, agrees_with_a_sorted_set_after_any_changes) {
  const int seed = testing::UnitTest::GetInstance()->random_seed();
  SCOPED_TRACE("--gtest_random_seed=" + std::to_string(seed));
  rng random(static_cast<std::uint64_t>(seed));
  std::array<scheduled_item, 50> items;
  timer_schedule<scheduled_item> schedule;
  std::map<std::pair<time_point, int>, scheduled_item*> expected;
  for (int step = 0; step < 5000; ++step) {
    scheduled_item& item = items.at(random.below(items.size()));
    std::erase_if(expected, [&](const auto& entry) { return entry.second == &item; });
    const time_point due = noon + duration(random.below(20));
    random.below(4) == 0 ? schedule.remove(item) : schedule.set(item, due);
    if (item.position != scheduled_item::unscheduled) expected[{due, step}] = &item;
    ASSERT_EQ(schedule.size(), expected.size());
    if (step % 5 != 0 || expected.empty()) continue;
    ASSERT_EQ(schedule.next_due(), expected.begin()->first.first);
    ASSERT_EQ(schedule.take_due(noon + 1s), expected.extract(expected.begin()).mapped());
  }
}

TEST(a_split_count, is_exact_at_its_limit_whichever_threads_have_changed_it) {
  constexpr std::size_t limit = 10'000;
  split_count count(3, limit);
  std::size_t added = 0;
  for (; count.is_below(limit); ++added) count.add(added % 4, 1);
  EXPECT_EQ(added, limit);
  count.add(0, -1);
  EXPECT_TRUE(count.is_below(limit));
  for (; added > 1; --added) count.add(1, -1);
  EXPECT_EQ(count.value(), 0U);
}

class the_ready_keys : public testing::Test {
 protected:
  // The queues only keep the addresses.
  entity_cell* cell(std::size_t index) {
    return reinterpret_cast<entity_cell*>(&places_.at(index));
  }

  std::array<std::max_align_t, 4> places_{};
  ready_keys keys_;
};

TEST_F(the_ready_keys, give_each_eighth_turn_to_a_send) {
  keys_.push({cell(0), ready_queue::sends});
  for (int count = 0; count < 10; ++count) keys_.push({cell(1), ready_queue::calls});
  for (int turn = 1; turn < 8; ++turn) EXPECT_EQ(keys_.pop().queue, ready_queue::calls);
  EXPECT_EQ(keys_.pop().cell, cell(0));
  EXPECT_EQ(keys_.size(), 3U);
}

TEST(the_timing_of_a_lane,
     asks_for_heat_at_the_32nd_message_of_a_millisecond_unless_they_are_slow) {
  lane_timing timing;
  for (int count = 1; count < 32; ++count) EXPECT_FALSE(timing.completes_burst(noon));
  EXPECT_TRUE(timing.completes_burst(noon + 1ms));
  timing.record(1s);
  EXPECT_TRUE(timing.may_be_hot());
  for (int count = 0; count < 3; ++count) timing.record(1s);
  EXPECT_FALSE(timing.completes_burst(noon + 1ms));
  for (int count = 0; count < 30; ++count) timing.record(100ns);
  EXPECT_TRUE(timing.is_quick());
  EXPECT_FALSE(timing.completes_burst(noon + 1ms + 1ns));
}

TEST(the_timing_of_a_lane, varies_the_gaps_between_samples_within_half_of_their_mean) {
  lane_timing timing;
  std::set<std::uint32_t> gaps;
  for (int sample = 0; sample < 5000; ++sample) {
    ASSERT_TRUE(timing.takes_sample());
    ASSERT_FALSE(timing.takes_sample());
    std::uint32_t gap = 0;
    while (timing.skips_message()) ++gap;
    gaps.insert(gap);
  }
  EXPECT_EQ(*gaps.begin(), lane_timing::mean_gap / 2);
  EXPECT_EQ(gaps.size(), lane_timing::mean_gap + 1);
}

TEST(a_success_tally, counts_exactly_and_gives_untimed_successes_the_time_of_their_sample) {
  success_tally tally;
  tally.add_untimed(true);
  tally.add(1s, true);
  tally.add_untimed(false);
  tally.add_sample(3us, true);
  tally.add_untimed(true);
  EXPECT_EQ(tally.background(), 4U);
  EXPECT_EQ(tally.of_callers(), 1U);
  latency_histogram expected;
  expected.observe(1s);
  expected.observe(3us, 4);
  EXPECT_EQ(tally.take_times(), expected);
  EXPECT_EQ(tally.take_times(), latency_histogram());
}

TEST(the_names_of_new_keys, differ_and_have_neighbouring_hashes) {
  EXPECT_EQ(make_key_name(1, 64), "~10000000100000");
  const std::uint32_t first = hash_of_key(make_key_name(7, 0));
  for (std::uint32_t number = 0; number < 5000; ++number)
    ASSERT_EQ(hash_of_key(make_key_name(7, number)), first + number);
  EXPECT_NE(hash_of_key(make_key_name(8, 0)), first);
  EXPECT_NE(hash_of_key(make_key_name(7, 1ULL << 41U)), first);
}

}  // namespace
}  // namespace troupe::detail

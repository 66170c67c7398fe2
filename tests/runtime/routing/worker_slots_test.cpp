#include "runtime/routing/worker_slots.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace troupe::routing {
namespace {

using namespace std::chrono_literals;

constexpr time_point begin = time_point{} + 1h;

worker_slots full_slots(std::uint32_t depth) {
  worker_slots slots(depth);
  while (!slots.full()) slots.take();
  return slots;
}

TEST(worker_slots, no_more_slots_are_taken_than_there_are) {
  auto slots = full_slots(2);
  EXPECT_EQ(slots.taken(), 2U);
  EXPECT_THROW(slots.take(), std::logic_error);
  slots.release();
  EXPECT_FALSE(slots.full());
}

TEST(worker_slots, a_slot_is_released_only_once) {
  auto slots = full_slots(1);
  slots.release();
  EXPECT_THROW(slots.release(), std::logic_error);
  EXPECT_EQ(slots.taken(), 0U);
}

TEST(worker_slots, the_slot_of_an_overdue_attempt_is_not_released_for_another_attempt) {
  auto slots = full_slots(2);
  slots.mark_overdue(1, begin);
  slots.release();
  EXPECT_THROW(slots.release(), std::logic_error);
  EXPECT_THROW(slots.mark_overdue(2, begin), std::logic_error);
  EXPECT_EQ(slots.taken(), 1U);
}

TEST(worker_slots, an_overdue_attempt_keeps_its_slot_until_it_ends) {
  auto slots = full_slots(2);
  slots.mark_overdue(1, begin);
  EXPECT_TRUE(slots.full());
  slots.release_overdue(1);
  EXPECT_EQ(slots.taken(), 1U);
  slots.release_overdue(1);
  EXPECT_EQ(slots.taken(), 1U) << "it has no slot any more";
}

TEST(worker_slots, the_slot_of_an_overdue_attempt_is_taken_but_not_in_use) {
  auto slots = full_slots(2);
  EXPECT_EQ(slots.in_use(), 2U);
  slots.mark_overdue(1, begin);
  EXPECT_EQ(slots.taken(), 2U);
  EXPECT_EQ(slots.in_use(), 1U);
  slots.release();
  EXPECT_EQ(slots.in_use(), 0U);
}

TEST(worker_slots, an_answer_releases_the_overdue_attempts_that_were_sent_before) {
  auto slots = full_slots(4);
  for (const std::uint64_t sequence : {1U, 2U, 4U}) slots.mark_overdue(sequence, begin);
  slots.release_overdue_until(3);
  EXPECT_EQ(slots.taken(), 2U);
  slots.release_overdue(4);
  EXPECT_EQ(slots.taken(), 1U);
}

TEST(worker_slots, one_overdue_attempt_loses_its_slot_each_second) {
  auto slots = full_slots(3);
  slots.mark_overdue(1, begin);
  slots.mark_overdue(2, begin + 500ms);
  slots.reclaim_overdue(begin + 1s - 1ns);
  EXPECT_EQ(slots.taken(), 3U);
  slots.reclaim_overdue(begin + 1s);
  slots.reclaim_overdue(begin + 2s - 1ns);
  EXPECT_EQ(slots.taken(), 2U);
  slots.release_overdue(1);
  EXPECT_EQ(slots.taken(), 2U) << "it had lost its slot already";
  slots.reclaim_overdue(begin + 2s);
  EXPECT_EQ(slots.taken(), 1U);
  slots.reclaim_overdue(begin + 1h);
  EXPECT_EQ(slots.taken(), 1U) << "the last attempt is not overdue";
}

TEST(worker_slots, an_attempt_keeps_its_slot_for_a_second_after_it_became_overdue) {
  auto slots = full_slots(2);
  slots.mark_overdue(1, begin);
  slots.mark_overdue(2, begin + 10s);
  slots.reclaim_overdue(begin + 11s - 1ns);
  EXPECT_EQ(slots.taken(), 1U);
  slots.reclaim_overdue(begin + 11s);
  EXPECT_EQ(slots.taken(), 0U);
}

TEST(worker_slots, overdue_attempts_lose_their_slots_also_while_nobody_asks) {
  auto slots = full_slots(3);
  slots.mark_overdue(1, begin);
  slots.mark_overdue(2, begin);
  slots.reclaim_overdue(begin + 2s);
  EXPECT_EQ(slots.taken(), 1U);
}

TEST(worker_slots, an_answer_releases_earlier_attempts_in_whatever_order_they_became_overdue) {
  auto slots = full_slots(4);
  for (const std::uint64_t sequence : {4U, 1U, 2U}) slots.mark_overdue(sequence, begin);
  slots.release_overdue_until(2);
  EXPECT_EQ(slots.taken(), 2U);
  EXPECT_EQ(slots.in_use(), 1U);
}

}  // namespace
}  // namespace troupe::routing

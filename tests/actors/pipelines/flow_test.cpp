#include "actors/pipelines/flow.hpp"

#include <gtest/gtest.h>

namespace troupe::pipelines {
namespace {

using namespace std::chrono_literals;
using item_numbers = std::vector<std::uint32_t>;

void pass(flow& items, const flow_call& call, std::size_t outputs = 1) {
  std::vector<flow_value> values(outputs, call.value);
  items.complete(call.ticket, values);
}

TEST(flow, gives_credit_back_when_the_sink_has_all_pieces_of_an_item) {
  flow items(1, {{}, {}});
  const std::uint32_t item = items.admit(nullptr, "");
  EXPECT_THROW(static_cast<void>(items.admit(nullptr, "")), std::logic_error);
  pass(items, items.next_call().value(), 2);
  const flow_call first = items.next_call().value();
  pass(items, first, 0);
  EXPECT_FALSE(items.stage_of(first.ticket));
  EXPECT_EQ(items.take_finished(), item_numbers{});
  EXPECT_EQ(items.credit(), 0U);
  pass(items, items.next_call().value(), 0);
  EXPECT_EQ(items.take_finished(), item_numbers{item});
  EXPECT_EQ(items.credit(), 1U);
}

TEST(flow, keeps_a_key_waiting_through_a_pause_and_lets_other_keys_pass) {
  flow items(9, {{.is_ordered = true}});
  items.advance({});
  for (const char* key : {"a", "a", "b"}) static_cast<void>(items.admit(nullptr, key));
  items.fail(items.next_call().value().ticket, {errc::crashed, ""});
  EXPECT_EQ(items.next_call().value().item, 2U);
  items.advance(time_point(10ms - 1ns));
  EXPECT_FALSE(items.next_call());
  items.advance(time_point(10ms));
  const flow_call again = items.next_call().value();
  EXPECT_EQ(again.item, 0U);
  EXPECT_FALSE(items.next_call());
  pass(items, again, 0);
  EXPECT_EQ(items.next_call().value().item, 1U);
}

TEST(flow, retries_in_the_order_of_the_failures_if_pauses_end_together) {
  flow items(9, {{.is_ordered = true}});
  items.advance({});
  for (const char* key : {"a", "b"}) static_cast<void>(items.admit(nullptr, key));
  const flow_call first = items.next_call().value();
  items.fail(items.next_call().value().ticket, {errc::unavailable, "", 1s});
  items.fail(first.ticket, {errc::unavailable, "", 1s});
  items.advance(time_point(1s));
  EXPECT_EQ(items.next_call().value().item, 1U);
}

TEST(flow, makes_a_dead_letter_at_the_last_attempt_and_counts_no_rejection) {
  flow items(9, {{.attempts = 2, .max_pause = 30ms}});
  time_point now;
  items.advance(now);
  static_cast<void>(items.admit(nullptr, ""));
  const auto pause_after = [&](const error& reason) {
    items.fail(items.next_call().value().ticket, reason);
    const duration pause = items.next_due() - now;
    items.advance(now += pause);
    return pause;
  };
  EXPECT_EQ(pause_after({errc::crashed, ""}), 10ms);
  EXPECT_EQ(pause_after({errc::unavailable, ""}), 20ms);
  EXPECT_EQ(pause_after({errc::overloaded, ""}), 30ms);
  EXPECT_EQ(pause_after({errc::rate_limited, "", 1s}), 1s);
  items.fail(items.next_call().value().ticket, {errc::deadline_exceeded, ""});
  EXPECT_EQ(pause_after({errc::bad_input, "the dead letters fail as well"}), 10ms);
  const flow_call letter = items.next_call().value();
  EXPECT_EQ(letter.failure->attempts, 2U);
  EXPECT_EQ(letter.failure->reason.code, errc::deadline_exceeded);
  EXPECT_EQ(items.take_finished(), item_numbers{});
  pass(items, letter, 0);
  EXPECT_EQ(items.take_finished(), item_numbers{0});
}

TEST(flow, discards_pieces_wherever_they_wait_and_lets_the_next_of_their_key_go) {
  flow items(9, {{.concurrent = 1, .is_ordered = true}});
  for (const char* key : {"a", "b", "a", "a", "c"}) static_cast<void>(items.admit(nullptr, key));
  items.fail(items.next_call().value().ticket, {errc::overloaded, ""});
  const flow_call open = items.next_call().value();
  items.discard_waiting([](std::uint32_t item) { return item != 3; });
  EXPECT_EQ(items.take_finished(), (item_numbers{2, 4, 0}));
  EXPECT_EQ(items.next_due(), time_point::max());
  pass(items, open, 0);
  EXPECT_EQ(items.next_call().value().item, 3U);
  EXPECT_EQ(items.take_report().stages[0].waiting, 0U);
}

TEST(flow, keeps_a_key_waiting_until_the_dead_letters_have_its_failed_item) {
  flow items(9, {{.is_ordered = true}});
  items.advance({});
  for (const char* key : {"a", "a"}) static_cast<void>(items.admit(nullptr, key));
  items.fail(items.next_call().value().ticket, {errc::bad_input, ""});
  const flow_call letter = items.next_call().value();
  EXPECT_FALSE(items.next_call());
  items.advance(time_point(1s));
  EXPECT_TRUE(items.take_report().bottleneck);
  pass(items, letter, 0);
  EXPECT_EQ(items.next_call().value().item, 1U);
}

TEST(flow, tries_an_item_again_whose_stage_has_lost_its_lease) {
  flow items(1, {{.attempts = 2}});
  static_cast<void>(items.admit(nullptr, ""));
  for (const bool is_dead : {false, true}) {
    items.fail(items.next_call().value().ticket, {errc::fenced, ""});
    EXPECT_EQ(items.take_report().stages[0].failed, is_dead ? 1U : 0U);
    items.advance(time_point(1s));
  }
}

TEST(flow, stops_a_stage_that_multiplies_while_the_next_is_full_and_blames_that_one) {
  flow items(4, {{.concurrent = 1}, {.concurrent = 1}});
  items.advance({});
  for (int count = 0; count < 4; ++count) static_cast<void>(items.admit(nullptr, ""));
  pass(items, items.next_call().value(), 4);
  const flow_call write = items.next_call().value();
  EXPECT_FALSE(items.next_call());
  items.advance(time_point(1s));
  const flow_report report = items.take_report();
  EXPECT_EQ(report.bottleneck, 1U);
  EXPECT_EQ(report.stages[1].held_seconds, 7);
  pass(items, write, 0);
  EXPECT_EQ(items.next_call().value().stage, 1U);
  EXPECT_EQ(items.next_call().value().stage, 0U);
}

TEST(flow, gives_each_piece_of_calls_that_timed_out_together_the_stage_to_itself) {
  flow items(9, {{.attempts = 1, .deadline = 10s, .traces_hangs = true}});
  const error timeout{errc::deadline_exceeded, ""};
  items.advance({});
  for (int count = 0; count < 3; ++count) static_cast<void>(items.admit(nullptr, ""));
  const std::vector together{items.next_call().value(), items.next_call().value()};
  items.advance(time_point(10s));
  for (const flow_call& call : together) items.fail(call.ticket, timeout);
  items.advance(time_point(11s));
  const flow_call hanging = items.next_call().value();
  EXPECT_FALSE(hanging.failure);
  EXPECT_FALSE(items.next_call());
  items.advance(time_point(21s));
  items.fail(hanging.ticket, timeout);
  EXPECT_TRUE(items.next_call().value().failure);
  pass(items, items.next_call().value(), 0);
  EXPECT_EQ(items.take_finished(), item_numbers{2});
  items.advance(time_point(26s - 1ns));
  EXPECT_FALSE(items.next_call());
  items.advance(time_point(26s));
  EXPECT_EQ(items.next_call().value().item, 1U);
}

TEST(flow, counts_a_timeout_of_a_call_that_has_not_run_only_if_it_does_not_trace_hangs) {
  for (const bool traces : {false, true}) {
    flow items(1, {{.attempts = 1, .deadline = 10s, .traces_hangs = traces}});
    static_cast<void>(items.admit(nullptr, ""));
    items.fail(items.next_call().value().ticket, detail::not_run({errc::deadline_exceeded, ""}));
    EXPECT_EQ(items.take_report().stages[0].failed, traces ? 0U : 1U);
  }
}

TEST(flow, gives_the_credit_of_a_blocked_key_back_up_to_max_parked) {
  flow items(2, {{.is_ordered = true}}, {}, 3);
  const auto fill = [&] {
    while (items.credit() > 0) static_cast<void>(items.admit(nullptr, "a"));
    return items.under_way();
  };
  EXPECT_EQ(fill(), 2U);
  items.fail(items.next_call().value().ticket, {errc::rate_limited, ""});
  EXPECT_EQ(fill(), 5U);
  items.advance(time_point(1s));
  while (const auto call = items.next_call()) pass(items, *call, 0);
  EXPECT_EQ(items.take_finished(), (item_numbers{0, 1, 2, 3, 4}));
  EXPECT_EQ(fill(), 2U);
}

TEST(flow, gives_up_exactly_at_the_end_of_the_grace_or_of_the_stated_time) {
  for (const auto& [code, limit] : {std::pair{errc::internal, 30s}, {errc::unavailable, 60s}}) {
    for (const duration early : {0ns, 1ns}) {
      flow items(1, {{.attempts = 1, .give_up_after = 60s, .grace = 30s}});
      static_cast<void>(items.admit(nullptr, ""));
      items.fail(items.next_call().value().ticket, {code, ""});
      items.advance(time_point(limit - early));
      items.fail(items.next_call().value().ticket, {code, ""});
      const stage_counts counts = items.take_report().stages[0];
      EXPECT_EQ(counts.failed, early == 0ns ? 1U : 0U);
      EXPECT_EQ(counts.stuck, 1 - counts.failed);
    }
  }
}

TEST(flow, spends_no_grace_while_a_piece_waits_for_its_stage) {
  flow items(1, {{.attempts = 1, .grace = 30s}});
  static_cast<void>(items.admit(nullptr, ""));
  items.fail(items.next_call().value().ticket, {errc::unavailable, ""});
  items.advance(time_point(1min));
  items.fail(items.next_call().value().ticket, {errc::internal, ""});
  EXPECT_EQ(items.take_report().stages[0].failed, 0U);
}

TEST(flow, lets_the_breaker_see_a_retry_only_if_it_has_not_run_or_an_outage_uses_its_attempts) {
  const auto is_repeated_after = [](const error& reason, bool answers_others) {
    flow items(2, {{.attempts = 5}});
    for (const char* key : {"a", "b"}) static_cast<void>(items.admit(nullptr, key));
    items.fail(items.next_call().value().ticket, reason);
    const flow_call other = items.next_call().value();
    if (answers_others) pass(items, other, 0);
    items.advance(time_point(1s));
    return items.next_call().value().is_repeated;
  };
  EXPECT_TRUE(is_repeated_after({errc::unavailable, ""}, false));
  EXPECT_TRUE(is_repeated_after({errc::crashed, ""}, true));
  EXPECT_FALSE(is_repeated_after({errc::crashed, ""}, false));
  EXPECT_FALSE(is_repeated_after(detail::not_run({errc::unavailable, ""}), true));
}

TEST(flow, lets_other_keys_pass_a_stage_that_a_failing_key_fills_and_multiplies_that_no_further) {
  flow items(4, {{.concurrent = 1, .is_ordered = true}, {.is_ordered = true}}, {}, 9);
  const auto play = [&](bool is_mended) {
    while (const auto call = items.next_call()) {
      if (call->stage == 1 && call->item == 0 && !is_mended) {
        items.fail(call->ticket, {errc::rate_limited, ""});
      } else {
        pass(items, *call, call->stage == 0 ? 100 : 0);
      }
    }
    return items.take_finished();
  };
  for (const char* key : {"a", "a", "b", "b"}) static_cast<void>(items.admit(nullptr, key));
  EXPECT_EQ(play(false), (item_numbers{2, 3}));
  EXPECT_EQ(items.take_report().stages[1].waiting, 100U);
  items.advance(time_point(1s));
  EXPECT_EQ(play(true), (item_numbers{0, 1}));
}

TEST(stage_limit, stays_low_for_a_service_that_queues_and_recovers_for_one_that_works_in_parallel) {
  for (const bool queues : {false, true}) {
    stage_limit limit(64, 10s);
    limit.record_overload(4);
    limit.record_success(64, 6s);
    EXPECT_EQ(limit.value(), 2U);
    for (int call = 0; call < 30; ++call)
      limit.record_success(limit.value(), queues ? limit.value() * 3s : 8s);
    EXPECT_EQ(limit.value(), queues ? 3U : 64U);
  }
}

}  // namespace
}  // namespace troupe::pipelines

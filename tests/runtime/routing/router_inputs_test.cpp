// How a router treats unusual errors, equal ids and deadlines, and large numbers of jobs and workers.

#include <algorithm>
#include <set>

#include "tests/runtime/routing/router_fixture.hpp"

namespace troupe::test {
namespace {

class router_inputs : public router_actor {};

TEST_F(router_inputs, each_error_of_a_worker_reaches_the_caller_and_the_gate_unchanged) {
  start();
  add_worker("w");
  for (std::size_t number = 1; number <= static_cast<std::size_t>(errc::internal); ++number) {
    const error reason{static_cast<errc>(number), "text", 3s};
    const auto response = send(number);
    ASSERT_EQ(sent_.size(), number) << "an error does not make its worker pause";
    fail(number - 1, make_error(reason));
    EXPECT_EQ(error_of(response), reason);
    EXPECT_EQ(gate_->events.back(),
              std::to_string(number) + " " + std::string(to_string(reason.code)) + " after 0 ns");
  }
  EXPECT_EQ(metrics(), "failed=" + std::to_string(sent_.size()) + " workers=1");
  EXPECT_TRUE(poisoned_.empty());
}

TEST_F(router_inputs, only_the_error_of_an_ended_receiver_means_that_a_job_was_dropped) {
  start();
  add_worker("w");
  const auto same_number = static_cast<std::uint8_t>(caf::sec::request_receiver_down);
  for (const auto& reason : std::vector<caf::error>{{same_number, caf::atom("program")},
                                                    caf::sec::request_timeout,
                                                    caf::sec::unexpected_message,
                                                    caf::sec::runtime_error}) {
    const auto response = send(1);
    fail(sent_.size() - 1, reason);
    EXPECT_EQ(response->error, reason);
  }
  EXPECT_EQ(metrics(), "failed=4 workers=1");
}

TEST_F(router_inputs, a_crash_counts_whichever_request_its_error_names) {
  start({.kills_limit = 1});
  const std::string text = "[only for operators] " + std::string(5000, 'x');
  for (const std::uint64_t killer : {0U, 1U, 2U}) {
    add_worker("w");
    const auto response = send(1);
    fail(killer, crash_error(std::make_exception_ptr(std::runtime_error(text)), {killer}, true));
    EXPECT_EQ(error_of(response), (error{errc::poisoned, text}));
  }
  EXPECT_EQ(poisoned_, std::vector<dead_letter>(3, {"w", {1}, text, 1}));
}

TEST_F(router_inputs, jobs_with_the_same_id_and_content_have_their_own_attempts) {
  start();
  const routing::job_spec same{.id = {}, .deadline = {}, .content = {7, 7}};
  add_worker("w");
  const auto first = send(1, 1s, same);
  const auto second = send(1, 1s, same);
  crash(0);
  crash(1);
  add_worker("w");
  advance(10ms);
  ASSERT_EQ(sent_.size(), 4U);
  answer(2, 1);
  EXPECT_NE(first->open(), second->open());
  answer(3, 1);
  EXPECT_TRUE(first->value && second->value);
}

TEST_F(router_inputs, both_halves_of_a_content_hash_count_for_the_quarantine) {
  for (const content_hash poison : {content_hash{7, 0}, content_hash{0, 7}, content_hash{7, 7}}) {
    start({.kills_limit = 1, .quarantine_time = 1min});
    for (int round = 0; round < 2; ++round) {
      add_worker("w");
      send(1, 1s, {.id = {}, .deadline = {}, .content = poison});
      crash(sent_.size() - 1);
    }
    for (const content_hash content : std::vector<content_hash>{{7, 0}, {0, 7}, {7, 7}, {0, 0}}) {
      EXPECT_EQ(send(1, 1s, {.id = {}, .deadline = {}, .content = content})->open(),
                content != poison);
    }
  }
}

TEST_F(router_inputs, jobs_wait_for_a_worker_that_will_restart_whatever_has_ended_it) {
  start();
  for (std::uint64_t number = 0; number <= static_cast<std::uint64_t>(errc::internal); ++number) {
    add_worker("w");
    const error reason{static_cast<errc>(number), "text"};
    child_down event{"w", {number + 1}, reason, true};
    notify(event);
    const auto response = send(1);
    EXPECT_TRUE(response->open()) << number;
    event.will_restart = false;
    notify(event);
    EXPECT_EQ(error_of(response), (error{errc::unavailable, "the last worker ended: text"}));
  }
}

TEST_F(router_inputs, the_next_incarnation_of_a_worker_may_have_another_placement) {
  start({.pool_depth = 3, .detached_depth = 1});
  add_worker("other");
  add_worker("w");
  add_worker("w", placement::detached);
  for (std::uint64_t id = 1; id <= 2; ++id) send(id, 1s, {.id = {}, .cost = 1h, .deadline = {}});
  EXPECT_EQ(sent_, texts{"1 to w2"});
}

TEST_F(router_inputs, workers_with_similar_paths_are_told_apart) {
  start();
  for (const auto* path : {"a/w-10", "a/w-1", "b/w-1", "b/a/w-1", "a/b/w-1"}) add_worker(path);
  notify(child_down{"a/w-1", {1}, {}, false});
  EXPECT_EQ(metrics(), "workers=4");
  notify(children_gone{"a"});
  send(1);
  send(2);
  EXPECT_EQ(sent_, (texts{"1 to b/w-11", "2 to b/a/w-11"}));
  EXPECT_EQ(metrics(), "in_flight=2 workers=2");
}

TEST_F(router_inputs, a_thousand_jobs_with_one_deadline_expire_together) {
  start({.pool_depth = 500});
  add_worker("w");
  std::vector<response_ptr> responses;
  for (int count = 0; count < 1100; ++count) responses.push_back(send(1, 1ms));
  advance(1ms);
  EXPECT_TRUE(std::ranges::all_of(
      responses, [](const auto& response) { return response->code() == errc::deadline_exceeded; }));
  EXPECT_EQ(metrics(), "expired=1100 workers=1");
}

TEST_F(router_inputs, a_new_worker_gets_all_jobs_that_it_has_slots_for_at_once) {
  start({.pool_depth = 1050});
  for (int count = 0; count < 1100; ++count) send(1);
  add_worker("w");
  EXPECT_EQ(metrics(), "waiting=50 in_flight=1050 workers=1");
  notify(children_gone{""});
  EXPECT_EQ(metrics(), "abandoned=50 in_flight=1050");
}

TEST_F(router_inputs, each_of_hundreds_of_workers_gets_a_job_before_any_gets_a_second) {
  start();
  for (int number = 0; number < 300; ++number) add_worker(std::to_string(number) + "-");
  for (int count = 0; count < 300; ++count) send(1);
  EXPECT_EQ(std::set(sent_.begin(), sent_.end()).size(), 300U);
}

TEST_F(router_inputs, a_job_may_run_for_days_and_keeps_its_slot_meanwhile) {
  start({.pool_depth = 1});
  add_worker("w");
  const auto slow = send(1, 72h);
  advance(72h - 1s);
  send(2);
  advance(10ms);
  EXPECT_EQ(sent_.size(), 1U);
  answer(0, 1);
  EXPECT_TRUE(slow->value);
}

TEST_F(router_inputs, an_earlier_deadline_is_kept_while_the_timer_of_a_later_one_runs) {
  start();
  add_worker("w");
  const auto later = send(1, 1h);
  advance(10ms);
  for (int round = 0; round < 3; ++round) {
    const auto earlier = send(2, 5ms);
    advance(5ms);
    EXPECT_EQ(earlier->code(), errc::deadline_exceeded);
  }
  advance(1h - 25ms);
  EXPECT_EQ(later->code(), errc::deadline_exceeded);
}

TEST_F(router_inputs, the_time_for_the_gate_includes_all_attempts_and_pauses) {
  start();
  add_worker("w");
  send(1);
  advance(10ms);
  drop(0);
  advance(10ms);
  crash(1);
  advance(10ms);
  answer(2, 1);
  EXPECT_EQ(gate_->events, texts{"1 none after 30000000 ns"});
}

}  // namespace
}  // namespace troupe::test

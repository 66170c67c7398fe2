#include "tests/actors/apps/discovery/breaker/circuit_breaker_actor_fixture.hpp"

namespace troupe::test {
namespace {

TEST_F(circuit_breaker_actor_test, sends_its_state_to_a_new_watcher_and_after_each_change) {
  const auto breaker = start();
  auto views = std::make_shared<std::vector<breaker_view>>();
  const auto listener = owned(system().spawn<actor_base<listener_state>>(views));
  caf::anon_send(breaker, watch_breaker{listener});
  settle();
  ASSERT_EQ(views->size(), 1U);
  EXPECT_EQ(views->back().state, breaker_state::closed);
  fail(breaker, 4);
  ASSERT_EQ(views->size(), 2U);
  EXPECT_EQ(views->back().state, breaker_state::open);
  EXPECT_EQ(views->back().retry_at, now() + 1s);
}

TEST_F(circuit_breaker_actor_test, tells_its_watchers_when_a_closed_breaker_is_reset) {
  const auto breaker = start();
  auto views = std::make_shared<std::vector<breaker_view>>();
  const auto listener = owned(system().spawn<actor_base<listener_state>>(views));
  caf::anon_send(breaker, watch_breaker{listener});
  caf::anon_send(breaker, breaker_order::reset);
  settle();
  ASSERT_EQ(views->size(), 2U);
  EXPECT_EQ(views->back().generation, breaker_->generation()) << "or their samples are ignored";
}

TEST_F(circuit_breaker_actor_test, samples_of_another_generation_are_ignored) {
  const auto breaker = start();
  caf::anon_send(breaker, call_samples{breaker_->generation() + 1,
                                       std::vector<call_sample>(20, {call_outcome::failed, 1ms})});
  settle();
  EXPECT_EQ(breaker_->current_state(), breaker_state::closed);
}

TEST_F(circuit_breaker_actor_test, its_counts_survive_a_restart) {
  const auto breaker = start();
  fail(breaker, 3);
  caf::anon_send_exit(breaker, caf::exit_reason::kill);
  settle();
  fail(spawn(), 1);
  EXPECT_EQ(breaker_->current_state(), breaker_state::open);
}

TEST_F(circuit_breaker_actor_test, orders_are_executed_and_answered_with_the_new_state) {
  const auto breaker = start();
  const auto status = request_now<breaker_status>(breaker, breaker_order::force_open);
  EXPECT_EQ(status->value->view.state, breaker_state::forced_open);
  EXPECT_FALSE(request_permit(breaker).granted);
  request_now<breaker_status>(breaker, breaker_order::reset);
  EXPECT_TRUE(request_permit(breaker).granted);
  EXPECT_EQ(request_now<breaker_status>(breaker, breaker_query{})->value->view.state,
            breaker_state::closed);
}

TEST_F(circuit_breaker_actor_test, reports_each_change_once_and_counts_calls_and_rejections) {
  const auto breaker = start(1);
  auto views = std::make_shared<std::vector<breaker_view>>();
  caf::anon_send(breaker, watch_breaker{owned(system().spawn<actor_base<listener_state>>(views))});
  fail(breaker, 4);
  advance(300ms);
  EXPECT_EQ(request_permit(breaker).retry_after, 700ms);
  advance(700ms);
  caf::anon_send(breaker, permit_return{request_permit(breaker).granted.value(), {}});
  request_now<breaker_status>(breaker, breaker_order::force_closed);
  using enum breaker_state;
  EXPECT_EQ(*changes_, (std::vector{open, half_open, closed, forced_closed}));
  EXPECT_EQ(views->size(), 1 + changes_->size());
  const std::map<std::string, double> expected{
      {"troupe_breaker_state dependency=parser", 4},
      {"troupe_breaker_permits_refused_total dependency=parser", 1},
      {"troupe_breaker_calls_total dependency=parser outcome=failed", 4},
      {"troupe_breaker_calls_total dependency=parser outcome=succeeded", 1},
      {"troupe_breaker_changes_total dependency=parser to=open", 1},
      {"troupe_breaker_changes_total dependency=parser to=half_open", 1},
      {"troupe_breaker_changes_total dependency=parser to=closed", 1},
      {"troupe_breaker_changes_total dependency=parser to=forced_closed", 1}};
  EXPECT_EQ(metrics_.samples(), expected);
}

TEST_F(circuit_breaker_actor_test, a_new_incarnation_shows_the_state_of_the_breaker_at_once) {
  breaker_ = std::make_shared<resilience::circuit_breaker>(resilience::circuit_breaker::options{});
  static_cast<void>(breaker_->force_open(now()));
  spawn();
  EXPECT_EQ(metrics_.value_of("troupe_breaker_state dependency=parser"), 3);
}

TEST_F(circuit_breaker_actor_test, a_long_call_is_slow_only_if_it_was_expected_to_be_short) {
  const call_sample as_expected{call_outcome::succeeded, 2s, 2s};
  const call_sample slow{call_outcome::succeeded, 2s, 1ms};
  const auto breaker = start(1);
  caf::anon_send(breaker, call_samples{breaker_->generation(), {as_expected, slow}});
  EXPECT_EQ(request_now<breaker_status>(breaker, breaker_query{})->value->slow_rate, 0.5);
  fail(breaker, 2);
  for (const auto& probe : {slow, as_expected}) {
    advance(1s);
    caf::anon_send(breaker, permit_return{request_permit(breaker).granted.value(), probe});
  }
  settle();
  using enum breaker_state;
  EXPECT_EQ(*changes_, (std::vector{open, half_open, open, half_open, closed}));
}

TEST_F(circuit_breaker_actor_test,
       a_restarted_breaker_takes_back_the_permit_of_a_caller_that_is_gone) {
  const auto first = start(1);
  fail(first, 4);
  advance(1s);
  ASSERT_TRUE(request_permit(first).granted);  // the actor that has asked ends with the response
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(request_permit(spawn()).granted);
}

TEST_F(circuit_breaker_actor_test, forgets_a_watcher_that_has_ended_and_keeps_the_others) {
  const auto breaker = start();
  auto views = std::make_shared<std::vector<breaker_view>>();
  auto ended = system().spawn<actor_base<listener_state>>(views);
  caf::anon_send(breaker, watch_breaker{ended});
  caf::anon_send(breaker, watch_breaker{owned(system().spawn<actor_base<listener_state>>(views))});
  settle();
  caf::anon_send_exit(ended, caf::exit_reason::kill);
  const auto address = ended.address();
  ended = nullptr;
  fail(breaker, 4);
  EXPECT_EQ(caf::actor_cast<caf::strong_actor_ptr>(address), nullptr);
  EXPECT_EQ(views->back().state, breaker_state::open);
}

TEST_F(circuit_breaker_actor_test, all_watchers_know_the_state_after_any_two_orders) {
  const auto breaker = start();
  std::vector<std::shared_ptr<std::vector<breaker_view>>> watchers;
  using enum breaker_order;
  for (const auto first : {force_open, force_closed, reset}) {
    for (const auto second : {force_open, force_closed, reset}) {
      for (const auto order : {first, second}) {
        const auto views = watchers.emplace_back(std::make_shared<std::vector<breaker_view>>());
        caf::anon_send(breaker,
                       watch_breaker{owned(system().spawn<actor_base<listener_state>>(views))});
        settle();
        EXPECT_EQ(*views, std::vector{breaker_->view()});
        const auto status = request_now<breaker_status>(breaker, order)->value.value();
        EXPECT_EQ(status.view, breaker_->view());
        for (const auto& seen : watchers) EXPECT_EQ(seen->back(), status.view);
      }
    }
  }
}

TEST_F(circuit_breaker_actor_test, failures_from_before_a_reset_do_not_count_after_it) {
  const auto breaker = start();
  const auto generation = breaker_->generation();
  request_now<breaker_status>(breaker, breaker_order::reset);
  for (const auto outcome : {call_outcome::failed, call_outcome::silent})
    caf::anon_send(breaker, call_samples{generation, std::vector<call_sample>(20, {outcome, 1ms})});
  settle();
  EXPECT_EQ(breaker_->current_state(), breaker_state::closed);
}

TEST_F(circuit_breaker_actor_test, a_trial_call_of_an_earlier_round_does_not_decide_the_next) {
  const auto breaker = start(1);
  fail(breaker, 4);
  advance(1s);
  const auto earlier = request_permit(breaker).granted.value();
  advance(3s);  // The permit is lost after 2 s, and the breaker is open for another second.
  ASSERT_TRUE(request_permit(breaker).granted);
  caf::anon_send(breaker, permit_return{earlier, {call_outcome::succeeded, 1ms}});
  settle();
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
  EXPECT_EQ(held_counts(breaker), (resource_counts{{"permits", 1}}));
}

TEST_F(circuit_breaker_actor_test, a_caller_that_dies_returns_all_of_its_permits) {
  const auto breaker = start(3);
  fail(breaker, 4);
  advance(1s);
  auto responses = std::make_shared<std::vector<permit_response>>();
  const auto caller = owned(system().spawn<actor_base<caller_state>>(breaker, responses));
  for (int count = 0; count < 3; ++count) caf::anon_send(caller, tick_atom::value);
  settle();
  caf::anon_send_exit(caller, caf::exit_reason::kill);
  settle();
  for (int count = 0; count < 3; ++count) EXPECT_TRUE(request_permit(breaker).granted);
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
}

}  // namespace
}  // namespace troupe::test

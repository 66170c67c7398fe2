#include "actors/discovery/breaker/circuit_breaker_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include <random>

#include "tests/support/observed_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

/// Records the updates of a breaker.
struct listener_state {
  using handle = breaker_watcher;
  static constexpr const char* name = "listener";
  listener_state(handle::pointer, std::shared_ptr<std::vector<breaker_view>> views)
      : views_(std::move(views)) {}
  handle::behavior_type make_behavior() {
    return {[this](const breaker_update& news) {
      EXPECT_EQ(news.stage, stage_id::parser);
      views_->push_back(news.view);
    }};
  }

 private:
  std::shared_ptr<std::vector<breaker_view>> views_;
};

/// Asks for a permit and keeps it.
struct caller_state {
  using handle = caf::typed_actor<caf::reacts_to<tick_atom>, caf::reacts_to<breaker_update>>;
  static constexpr const char* name = "caller";
  caller_state(handle::pointer self, breaker_actor breaker,
               std::shared_ptr<std::vector<permit_response>> responses)
      : self_(self), breaker_(std::move(breaker)), responses_(std::move(responses)) {}
  handle::behavior_type make_behavior() {
    self_->send(breaker_, watch_breaker{breaker_watcher(self_)});
    return {
        [this](tick_atom) {
          self_->request(breaker_, caf::infinite, permit_request{})
              .then([this](const permit_response& response) { responses_->push_back(response); });
        },
        [](const breaker_update&) {}};
  }

 private:
  handle::pointer self_;
  breaker_actor breaker_;
  std::shared_ptr<std::vector<permit_response>> responses_;
};

class circuit_breaker_actor_test : public virtual_time {
 protected:
  breaker_actor start(std::uint32_t probes = 3) {
    resilience::circuit_breaker::options settings;
    settings.window.calls = 10;
    settings.minimum_calls = 4;
    settings.open_time = 1s;
    settings.probes = probes;
    settings.probe_time = 2s;
    settings.half_open_time = 60s;
    breaker_ = std::make_shared<resilience::circuit_breaker>(settings);
    permit_holders_ = std::make_shared<resilience::circuit_breaker_state::holders>();
    return spawn();
  }

  breaker_actor spawn() {
    resilience::circuit_breaker_state::dependencies deps;
    deps.stage = stage_id::parser;
    deps.breaker = breaker_;
    deps.permit_holders = permit_holders_;
    deps.metrics = metrics_.get();
    deps.on_change = [changes = changes_](const auto& change) { changes->push_back(change.to); };
    return owned(system().spawn<actor_base<resilience::circuit_breaker_state>>(deps));
  }

  void fail(const breaker_actor& breaker, std::size_t calls) {
    call_samples samples{breaker_->generation(), {}};
    samples.calls.assign(calls, {call_outcome::failed, 1ms});
    caf::anon_send(breaker, samples);
    settle();
  }

  permit_response request_permit(const breaker_actor& breaker,
                                 time_point deadline = time_point::max()) {
    return *request_now<permit_response>(breaker, permit_request{deadline})->value;
  }

  std::shared_ptr<resilience::circuit_breaker> breaker_;
  observed_metrics<resilience::circuit_breaker_metrics> metrics_{"parser"};
  std::shared_ptr<std::vector<breaker_state>> changes_ =
      std::make_shared<std::vector<breaker_state>>();
  std::shared_ptr<resilience::circuit_breaker_state::holders> permit_holders_ =
      std::make_shared<resilience::circuit_breaker_state::holders>();
};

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

TEST_F(circuit_breaker_actor_test,
       a_restarted_breaker_takes_back_the_permit_of_a_caller_that_dies) {
  const auto first = start(1);
  fail(first, 4);
  advance(1s);
  auto responses = std::make_shared<std::vector<permit_response>>();
  const auto caller = owned(system().spawn<actor_base<caller_state>>(first, responses));
  caf::anon_send(caller, tick_atom::value);
  settle();
  ASSERT_TRUE(responses->at(0).granted);
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  const auto second = spawn();
  settle();
  EXPECT_FALSE(request_permit(second).granted);
  caf::anon_send_exit(caller, caf::exit_reason::kill);
  settle();
  EXPECT_TRUE(request_permit(second).granted);
}

TEST_F(circuit_breaker_actor_test, holds_the_permit_of_a_probe_until_it_is_returned) {
  const auto breaker = start();
  fail(breaker, 4);
  advance(1s);
  const auto permit = request_permit(breaker).granted;
  ASSERT_TRUE(permit);
  EXPECT_EQ(held_counts(breaker), (resource_counts{{"permits", 1}}));
  caf::anon_send(breaker, permit_return{*permit, {call_outcome::succeeded, 1ms}});
  settle();
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
  EXPECT_EQ(held_counts(breaker), resource_counts{});
}

TEST_F(circuit_breaker_actor_test, does_not_hold_a_lost_permit) {
  const auto breaker = start();
  fail(breaker, 4);
  advance(1s);
  ASSERT_TRUE(request_permit(breaker, now() + 200ms).granted);
  advance(301ms);
  EXPECT_EQ(metrics_.get()->lost_so_far(), 1);
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
  EXPECT_EQ(held_counts(breaker), resource_counts{});
}

TEST_F(circuit_breaker_actor_test,
       a_permit_is_lost_and_counted_some_time_after_the_deadline_of_its_call) {
  const auto breaker = start(1);
  fail(breaker, 4);
  advance(1s);
  EXPECT_FALSE(request_permit(breaker, now()).granted) << "a call that is over tries nothing";
  ASSERT_TRUE(request_permit(breaker, now() + 200ms).granted);
  advance(299ms);
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
  EXPECT_EQ(metrics_.get()->lost_so_far(), 0);
  advance(2ms);
  EXPECT_EQ(breaker_->current_state(), breaker_state::open);
  EXPECT_EQ(metrics_.get()->lost_so_far(), 1);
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

TEST_F(circuit_breaker_actor_test, holds_no_permit_of_a_closed_breaker_or_of_an_earlier_state) {
  const auto breaker = start();
  ASSERT_TRUE(request_permit(breaker).granted);
  EXPECT_EQ(held_counts(breaker), resource_counts{});
  fail(breaker, 4);
  advance(1s);
  ASSERT_TRUE(request_permit(breaker).granted);
  request_now<breaker_status>(breaker, breaker_order::reset);
  EXPECT_EQ(held_counts(breaker), resource_counts{});
}

TEST_F(circuit_breaker_actor_test, has_one_timer_while_it_is_half_open_and_none_otherwise) {
  const auto& timers = scheduler().clock().schedule();
  const auto breaker = start(2);
  fail(breaker, 4);
  EXPECT_EQ(timers.size(), 0U);
  advance(1s);
  request_permit(breaker);
  request_permit(breaker);
  ASSERT_EQ(timers.size(), 1U);
  EXPECT_EQ(timers.begin()->first, now() + 100ms);
  advance(2s);
  EXPECT_EQ(changes_->back(), breaker_state::open);
  EXPECT_EQ(timers.size(), 0U);
}

TEST_F(circuit_breaker_actor_test, a_restarted_breaker_loses_an_open_permit_at_exactly_its_time) {
  const auto first = start(1);
  fail(first, 4);
  advance(1s);
  auto responses = std::make_shared<std::vector<permit_response>>();
  caf::anon_send(owned(system().spawn<actor_base<caller_state>>(first, responses)),
                 tick_atom::value);
  advance(30ms);
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  spawn();
  advance(1'970ms - 1ns);
  EXPECT_EQ(breaker_->current_state(), breaker_state::half_open);
  advance(1ns);
  EXPECT_EQ(breaker_->current_state(), breaker_state::open);
  EXPECT_EQ(metrics_.value_of("troupe_breaker_probes_lost_total dependency=parser"), 1);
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

// Callers ask for permits, report success or failure, cancel, die, or never answer, in random
// order. There are never more than N probes in use or answered, and the breaker decides after N
// results.
TEST_F(circuit_breaker_actor_test, half_open_admits_exactly_its_probes_in_1000_random_schedules) {
  constexpr std::uint32_t probes = 3;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const auto breaker = start(probes);
    fail(breaker, 4);
    advance(1s);
    auto responses = std::make_shared<std::vector<permit_response>>();
    std::vector<caller_state::handle> callers;
    for (int i = 0; i < 6; ++i) {
      callers.push_back(system().spawn<actor_base<caller_state>>(breaker, responses));
    }
    struct held_permit {
      breaker_permit permit;
      caller_state::handle caller;
      time_point since;
    };
    std::vector<held_permit> held_permits;
    std::uint32_t answered = 0;  // results that count for the decision
    std::uint64_t generation = 0;
    bool was_half_open = false;
    for (int step = 0; step < 40; ++step) {
      const auto drop_unanswered = [&] {
        answered += static_cast<std::uint32_t>(std::erase_if(
            held_permits, [&](const held_permit& one) { return now() - one.since >= 2s; }));
      };
      const auto end_generation = [&] {
        if (breaker_->generation() == generation) return;
        if (was_half_open) {
          EXPECT_EQ(answered, probes);
        }
        was_half_open = breaker_->current_state() == breaker_state::half_open;
        generation = breaker_->generation();
        answered = 0;
        held_permits.clear();
      };
      const auto caller_index = random() % callers.size();
      switch (random() % 6) {
        case 0:
        case 1:
        case 2: {
          const auto before = responses->size();
          caf::anon_send(callers[caller_index], tick_atom::value);
          settle();
          end_generation();
          ASSERT_EQ(responses->size(), before + 1);
          const auto& response = responses->back();
          if (breaker_->current_state() != breaker_state::half_open) break;
          EXPECT_EQ(response.granted.has_value(), held_permits.size() + answered < probes);
          if (response.granted)
            held_permits.push_back({*response.granted, callers[caller_index], now()});
          break;
        }
        case 3: {  // reports success, failure, or no evidence
          if (held_permits.empty()) break;
          const auto permit_index = static_cast<std::ptrdiff_t>(random() % held_permits.size());
          const auto outcome = static_cast<call_outcome>(random() % 3);
          caf::anon_send(breaker,
                         permit_return{held_permits[static_cast<std::size_t>(permit_index)].permit,
                                       {outcome, 1ms}});
          held_permits.erase(held_permits.begin() + permit_index);
          if (outcome != call_outcome::ignored) ++answered;
          settle();
          break;
        }
        case 4: {  // dies: its permits are granted again
          caf::anon_send_exit(callers[caller_index], caf::exit_reason::kill);
          std::erase_if(held_permits, [&](const held_permit& one) {
            return one.caller == callers[caller_index];
          });
          callers[caller_index] = system().spawn<actor_base<caller_state>>(breaker, responses);
          settle();
          break;
        }
        default: {  // never answers
          advance(500ms);
          drop_unanswered();
          break;
        }
      }
      end_generation();
      if (breaker_->current_state() == breaker_state::half_open) {
        ASSERT_LE(held_permits.size() + answered, probes);
      }
    }
    for (const auto& caller : callers) caf::anon_send_exit(caller, caf::exit_reason::kill);
    settle();
  }
}

}  // namespace
}  // namespace troupe::test

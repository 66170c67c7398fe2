#include <random>

#include "tests/actors/apps/discovery/breaker/circuit_breaker_actor_fixture.hpp"

namespace troupe::test {
namespace {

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
            held_permits, [&](const held_permit& permit) { return now() - permit.since >= 2s; }));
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
          std::erase_if(held_permits, [&](const held_permit& permit) {
            return permit.caller == callers[caller_index];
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

// Rare combinations of the options of services, groups and actors, in virtual time.

#include <troupe/caf.hpp>

#include <limits>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using numbers = std::vector<int>;

const auto identity = [](const int& value) { return value; };
const error broken{errc::internal, "broken"};

class service_combinations : public virtual_node {
 protected:
  static bool is_rejected_by_breaker(const std::shared_ptr<std::string>& outcome) {
    return outcome->starts_with("unavailable: the circuit breaker");
  }
  detail::breaker_gate& only_gate() {
    detail::breaker_gate* found = nullptr;
    services_.implementation()->visit_breakers([&](const auto&, auto& gate) { found = &gate; });
    if (found == nullptr) throw std::logic_error("no service has a breaker");
    found->refresh();
    settle();
    return *found;
  }
  std::size_t objective_count() { return host_->node_parts.objectives->statuses().size(); }
};

TEST_F(service_combinations, limits_near_the_end_of_their_range_do_not_overflow) {
  constexpr auto max = std::numeric_limits<std::uint32_t>::max();
  const auto wide = add_holding("a", {.workers = 2, .concurrent = 1U << 31, .waiting_limit = 0});
  const auto patient = add_holding("b", {.concurrent = 1, .waiting_limit = max});
  for (int value = 0; value < 300; ++value) {
    ASSERT_EQ(*send(wide, value), "open");
    ASSERT_EQ(*send(patient, value), "open");
  }
  EXPECT_EQ(handled_.size(), 301U);
}

TEST_F(service_combinations, a_full_service_takes_no_slot_of_another_one) {
  const service_options narrow{.concurrent = 1, .waiting_limit = 0};
  const auto first = add_holding("a", narrow);
  const auto second = add_holding("b", narrow);
  EXPECT_EQ(*send(first, 1), "open");
  EXPECT_EQ(*send(second, 2), "open");
}

TEST_F(service_combinations, the_limit_also_holds_for_requests_with_ids) {
  const auto narrow = add_bare("a", {.concurrent = 1, .waiting_limit = 1});
  int rejections = 0;
  for (int value = 0; value < 5; ++value) {
    narrow.call(value, now() + 1s, {request_id{5}, {}}, [&](const auto&) { ++rejections; });
    settle();
  }
  EXPECT_EQ(rejections, 3);
  EXPECT_EQ(open_in_node(), 2U) << "a stop waits for them, too";
  advance(1s);
}

TEST_F(service_combinations, a_trace_alone_does_not_let_a_request_into_a_draining_node) {
  trace_id trace;
  const auto echo = services_.add_function(
      "a", [&](const int&, call_context& context) { trace = context.trace(); });
  EXPECT_TRUE(echo.call(1, 1s));
  host_->lifecycle.begin_stop();
  errc code = errc::none;
  echo.call(1, now() + 1s, {{}, trace}, [&](const auto& response) {
    if (!response) code = response.error().code;
  });
  settle();
  EXPECT_EQ(code, errc::stopping);
}

TEST_F(service_combinations, a_caller_may_wait_without_a_limit) {
  EXPECT_EQ(describe(services_.add_function("a", identity).call(1, duration::max())), "1");
  const auto actor = add_actor(services_, "b", spawn_echo);
  EXPECT_EQ(describe(call_actor<int>(services_, actor, duration::max(), 2)), "2");
}

TEST_F(service_combinations, a_request_that_comes_too_late_is_a_failure_but_opens_no_breaker) {
  const auto holding = add_holding("a", {.breaker = {.minimum_calls = 1}});
  for (const duration max_time : {0s, -1s}) {
    EXPECT_TRUE(send(holding, 1, max_time)->starts_with("deadline_exceeded"));
  }
  EXPECT_EQ(*send(holding, 2), "open");
  EXPECT_EQ(handled_, numbers{2});
  EXPECT_EQ(requests_total("a", "failed"), 2);
}

TEST_F(service_combinations, a_late_response_is_neither_a_failure_nor_slow_for_the_breaker) {
  for (const duration slow_call : {0s, 2s}) {
    const auto name = std::to_string(slow_call.count());
    const auto holding = add_holding(
        name,
        {.objective = {.latency = 1ms}, .breaker = {.slow_call = slow_call, .minimum_calls = 1}});
    send(holding, 1);
    advance(1s);
    respond(held_.size() - 1, 1);
    EXPECT_EQ(requests_total(name, "late"), 1);
    EXPECT_EQ(*send(holding, 2), "open");
  }
}

TEST_F(service_combinations, a_slow_response_is_good_without_an_objective_that_it_misses) {
  for (const duration latency : {0s, 2s}) {
    const auto name = std::to_string(latency.count());
    const auto holding = add_holding(name, {.objective = {.latency = latency},
                                            .breaker = {.slow_call = 1ms, .minimum_calls = 1}});
    send(holding, 1);
    advance(1s);
    respond(held_.size() - 1, 1);
    EXPECT_EQ(requests_total(name, "good"), 1);
    EXPECT_TRUE(is_rejected_by_breaker(send(holding, 2)));
  }
}

TEST_F(service_combinations, a_slow_failure_counts_for_both_rates_of_the_breaker) {
  send(add_holding("a", {.breaker = {.slow_call = 1ms}}), 1);
  advance(2ms);
  respond(0, broken);
  EXPECT_EQ(only_gate().status().slow_rate, 1);
  EXPECT_EQ(only_gate().status().failure_rate, 1);
}

TEST_F(service_combinations, requests_are_counted_in_each_state_of_the_breaker) {
  const auto holding = add_holding("a", {.breaker = {.minimum_calls = 1, .probes = 1}});
  for (int value = 0; value < 3; ++value) send(holding, value);
  respond(0, broken);
  respond(1, 1);  // Its permit is that of the closed breaker.
  advance(1s);
  send(holding, 3);
  EXPECT_TRUE(is_rejected_by_breaker(send(holding, 4)));
  respond(2, broken);
  EXPECT_EQ(only_gate().status().view.state, breaker_state::half_open);
  respond(3, 3);
  only_gate().apply(breaker_order::force_open);
  EXPECT_TRUE(is_rejected_by_breaker(send(holding, 5)));
  only_gate().apply(breaker_order::force_closed);
  for (std::size_t index = 4; index < 6; ++index) {
    send(holding, 6);
    respond(index, broken);
  }
  EXPECT_EQ(requests_total("a", "good"), 2);
  EXPECT_EQ(requests_total("a", "failed"), 6);
}

TEST_F(service_combinations, a_breaker_may_stay_open_for_hours_and_ask_for_more_probes_than_calls) {
  const auto holding =
      add_holding("a", {.breaker = {.calls = 1, .minimum_calls = 1, .open_time = 5h, .probes = 3}});
  send(holding, 0);
  respond(0, broken);
  EXPECT_EQ(holding.call(1, 1s).error().retry_after, 5h);
  advance(5h);
  for (int probe = 0; probe < 3; ++probe) EXPECT_EQ(*send(holding, 1), "open");
  EXPECT_TRUE(is_rejected_by_breaker(send(holding, 1)));
}

TEST_F(service_combinations, a_service_that_is_added_again_inherits_nothing) {
  const auto add = [this] {
    return services_.add_workers("a",
                                 [](worker_context& context) {
                                   return [count = context.heir.get<int>(0)](const int&) {
                                     return ++*count;
                                   };
                                 },
                                 {.objective = {.latency = 1s}});
  };
  const auto former = add();
  EXPECT_EQ(*send(former, 0), "1");
  only_gate().apply(breaker_order::force_open);
  services_.remove("a");
  const auto successor = add();
  EXPECT_EQ(*send(successor, 0), "1");
  EXPECT_TRUE(send(former, 0)->starts_with("unavailable"));
  EXPECT_EQ(objective_count(), 1U);
}

TEST_F(service_combinations,
       each_worker_has_its_own_heir_and_seed_also_after_its_service_restarts) {
  std::map<std::string, int> starts;
  std::set<std::uint64_t> seeds;
  services_.add_workers("a",
                        [&](worker_context& context) {
                          starts[context.path] = ++*context.heir.get<int>(0);
                          seeds.insert(context.seed);
                          return identity;
                        },
                        {.workers = 12});
  kill("a/workers/worker-1");
  kill("a/router");
  pause_after_kill("a");
  EXPECT_EQ(seeds.size(), 12U);
  for (const auto& [path, count] : starts) EXPECT_EQ(count, path.ends_with("-1") ? 4 : 3) << path;
}

TEST_F(service_combinations, services_with_similar_paths_have_objectives_of_their_own) {
  const service_options promised{.objective = {.latency = 1s}};
  auto shop = services_.add_group("a");
  add_holding(shop, "b", promised);
  for (const auto* name : {"a-b", "a_b", "ab", "b", "B"}) add_holding(name, promised);
  EXPECT_EQ(objective_count(), 6U);
  services_.remove("a");
  services_.remove("b");
  EXPECT_EQ(objective_count(), 4U);
}

TEST_F(service_combinations, a_service_that_is_not_added_leaves_no_trace) {
  const service_options promised{.objective = {.latency = 1s}};
  add_holding("taken", promised);
  int events = 0;
  auto& observer = *services_.implementation()->environment().observer;
  observer.service_added = [&](const auto&, const auto&, const auto&) { ++events; };
  observer.member_removed = [&](const auto&) { ++events; };
  const auto fail = [](worker_context&) -> decltype(identity) { throw std::runtime_error("no"); };
  EXPECT_THROW(services_.add_workers("a", fail, promised), std::runtime_error);
  EXPECT_THROW(add_holding("taken", promised), std::invalid_argument);
  EXPECT_THROW(services_.remove("a"), std::invalid_argument);
  EXPECT_EQ(objective_count(), 1U);
  EXPECT_EQ(events, 0);
  texts breakers;
  services_.implementation()->visit_breakers(
      [&](const std::string& path, auto&) { breakers.push_back(path); });
  EXPECT_EQ(breakers, texts{"services/taken"});
}

TEST_F(service_combinations, no_other_character_is_allowed_anywhere_in_a_name) {
  const std::string allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
  for (int code = 0; code < 256; ++code) {
    const std::string letter(1, static_cast<char>(code));
    if (allowed.find(letter) != std::string::npos) {
      EXPECT_NO_THROW(services_.add_group(letter));
      continue;
    }
    for (const auto& name : {letter + "aa", "a" + letter + "a", "aa" + letter}) {
      EXPECT_THROW(services_.add_group(name), std::invalid_argument) << code;
    }
  }
}

TEST_F(service_combinations, workers_pause_as_their_service_says_and_tasks_as_the_node_does) {
  auto& rules = host_->node_parts.settings.supervision;
  rules.backoff_base = rules.backoff_max = 1min;
  add_holding("a");
  add_bare("direct", {.restarts = {.pause = 8s}});
  services_.every(1h, "task", [] {});
  EXPECT_EQ(pause_after_kill("a/workers/worker-1"), 0s);
  EXPECT_TRUE(is_pause_of(8s, pause_after_kill("direct")));
  EXPECT_TRUE(is_pause_of(10s, pause_after_kill("direct")));
  EXPECT_TRUE(is_pause_of(1min, pause_after_kill("task")));
}

TEST_F(service_combinations, a_service_gives_up_by_the_limit_of_the_node_for_upper_supervisors) {
  host_->node_parts.settings.supervision.root_max_restarts = 2;
  host_->node_parts.settings.supervision.max_restarts = 0;
  add_holding("a", {.restarts = {.max_restarts = 0}});
  for (std::size_t starts = 2; starts <= 3; ++starts) {
    kill("a/workers/worker-1");
    EXPECT_EQ(starts_of("a/workers"), starts);
  }
  EXPECT_EQ(starts_of("a"), 1U);
  EXPECT_TRUE(is_pause_of(100ms, pause_after_kill("a/workers/worker-1")));
  EXPECT_EQ(starts_of("a"), 2U);
}

TEST_F(service_combinations, each_kind_of_member_is_restarted_with_its_group_after_an_orderly_end) {
  auto shop = services_.add_group("shop", {.strategy = group_strategy::one_for_all});
  add_holding(shop, "service");
  add_bare(shop, "direct");
  shop.every(1h, "task", [] {});
  shop.add_group("inner");
  const texts members{"shop/service", "shop/direct", "shop/task", "shop/inner"};
  for (const auto& path : members) {
    caf::anon_send_exit(actor_at(path), caf::exit_reason::user_shutdown);
    advance(1s);
  }
  for (const auto& path : members) EXPECT_EQ(starts_of(path), 5U) << path;
}

TEST_F(service_combinations, a_bare_worker_reports_a_crash_and_does_not_try_again) {
  const auto direct = add_bare("a");
  EXPECT_EQ(*send(direct, -1), "crashed: negative");
  EXPECT_EQ(*send(direct, 1), "open");
  EXPECT_EQ(handled_, (numbers{-1, 1}));
}

TEST_F(service_combinations, a_callback_runs_also_after_its_request_has_a_response) {
  const auto inner = add_holding("inner");
  texts responses;
  const auto record = [&](const result<int>& response) { responses.push_back(describe(response)); };
  const auto at_once =
      services_.add_function("at_once", [&](const int& value, call_context& context) {
        inner.call(value, context, record);
        return value;
      });
  const auto later = services_.add_function(
      "later", [&](const int& value, call_context& context, const troupe::reply<int>& done) {
        inner.call(value, context, record);
        done(value);
      });
  send(at_once, 1);
  send(later, 2);
  send(later, 3, 1s);
  respond(0, 10);
  respond(1, 20);
  advance(2s);
  EXPECT_EQ(responses, (texts{"10", "20", "deadline_exceeded: no answer before the deadline"}));
}

TEST_F(service_combinations, a_worker_lets_requests_expire_after_it_has_responded_to_earlier_ones) {
  const auto direct = add_bare("a");
  send(direct, 0, 1s);
  const auto second = send(direct, 1, 2h);
  respond(0, 0);
  advance(2h - 1ns);
  EXPECT_EQ(*second, "open");
  advance(1ns);
  EXPECT_NE(*second, "open");
}

TEST_F(service_combinations, a_long_chain_of_rejections_is_delivered_although_callbacks_throw) {
  const auto removed = services_.add_function("a", identity);
  services_.remove("a");
  int responses = 0;
  std::function<void(result<int>)> next = [&](const result<int>&) {
    if (++responses < 5000) removed.call(1, 1s, next);
    if (responses < 3) throw 7;
  };
  removed.call(1, 1s, next);
  EXPECT_EQ(responses, 5000);
}

TEST_F(service_combinations, a_work_id_may_throw_a_value_of_any_type) {
  struct picky {
    static std::uint64_t work_id(const int&) { throw 7; }
    int operator()(const int& value) const { return value; }
  };
  EXPECT_TRUE(send(services_.add<picky>("a"), 1)->starts_with("crashed: work_id threw"));
  EXPECT_EQ(requests_total("a", "failed"), 0);
}

TEST_F(service_combinations, the_handle_of_an_actor_passes_on_messages_with_their_senders) {
  std::vector<caf::actor_id> senders;
  const auto handle = add_actor(services_, "a", [&](actor_context& context) {
    return context.system.spawn([&](caf::event_based_actor* self) -> caf::behavior {
      return {[&, self](int) {
        senders.push_back(self->current_sender() ? self->current_sender()->id() : 0);
      }};
    });
  });
  caf::anon_send(handle, 1);
  const auto sender =
      system().spawn([handle](caf::event_based_actor* self) { self->send(handle, 2); });
  settle();
  EXPECT_EQ(senders, (std::vector<caf::actor_id>{0, sender.id()}));
}

TEST_F(service_combinations, an_actor_that_cannot_start_is_rejected_and_its_name_stays_free) {
  EXPECT_ANY_THROW(add_actor(services_, "a", spawn_echo, {.pause = 2s, .max_pause = 1s}));
  EXPECT_ANY_THROW(add_actor(services_, "a", spawn_echo, {.shutdown_time = -1ns}));
  const auto begin = now();
  EXPECT_THROW(add_actor(services_, "a", [](auto&) -> caf::actor { throw 7; }), std::runtime_error);
  EXPECT_EQ(thrown_by<std::runtime_error>(
                [&] { add_actor(services_, "a", [](auto&) { return caf::actor{}; }); }),
            "services/a did not start: the spawn function returned no actor");
  EXPECT_EQ(now(), begin);
  EXPECT_EQ(describe(call_actor<int>(services_, add_actor(services_, "a", spawn_echo), 1s, 1)),
            "1");
}

TEST_F(service_combinations, an_actor_has_its_pauses_with_each_restart_rule) {
  add_actor(services_, "a", spawn_echo,
            {.restart = restart_rule::after_failure, .pause = 1min, .max_pause = 3min});
  for (const auto nominal : {1min, 2min, 3min}) {
    EXPECT_TRUE(is_pause_of(nominal, pause_after_kill("a")));
  }
  advance(30s);
  EXPECT_TRUE(is_pause_of(1min, pause_after_kill("a"))) << "it has run for long enough";
}

}  // namespace
}  // namespace troupe::test

// How a running service gets more or fewer workers.

#include <troupe/node.hpp>

#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/process/process_service.hpp"
#include "tests/runtime/service/quiet_node.hpp"
#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::pools {
namespace {

using namespace std::chrono_literals;

class a_worker_pool : public virtual_node {
 protected:
  void pass(duration time) {
    for (const time_point end = now() + time; host_->advance(end);) {
    }
  }
  reload_report reload(const std::vector<service_setting>& wanted) {
    reload_report report;
    root().environment().processes->pools.resize(at_start_, wanted, report);
    pass(200ms);
    return report;
  }
  reload_report resize(int count) { return reload({{"a", "workers", std::to_string(count)}}); }
  /// The numbers of the workers in the tree: "13".
  std::string workers(const std::string& branch = "a") {
    std::string numbers;
    for (const std::string& path : paths()) {
      if (path.starts_with(branch + "/workers/")) numbers += path.back();
    }
    return numbers;
  }
  detail::supervised_group& root() { return *services_.implementation(); }
  std::shared_ptr<detail::dispatcher> calls() {
    return root().environment().processes->roster.branches().at(0).calls.lock();
  }
  /// The service takes 250 ms to respond with the request.
  void expect_resizes_under_load(const int_service& target) {
    std::vector<std::shared_ptr<std::string>> responses;
    for (const std::string expected : {"123", "1", "12"}) {
      resize(static_cast<int>(expected.size()));
      for (int count = 0; count < 20; ++count) {
        pass(40ms);
        responses.push_back(send(target, static_cast<int>(responses.size())));
      }
      EXPECT_EQ(workers(), expected);
    }
    pass(5s);
    for (std::size_t index = 0; index < responses.size(); ++index)
      EXPECT_EQ(*responses[index], std::to_string(index));
    EXPECT_EQ(handled_.size(), responses.size());
  }
  detail::service_definition fragile(const service_options& options) {
    const auto make = [this](worker_context&) {
      if (is_broken_) throw std::runtime_error("no memory");
      return echo{};
    };
    return detail::define_service("a", make, options);
  }

  struct echo {
    int operator()(const int& value) const { return value; }
  };
  std::vector<service_setting>& at_start_ = host_->node_parts.settings.services;
  bool is_broken_ = false;
};

TEST_F(a_worker_pool, gives_waiting_calls_to_new_workers) {
  const auto target = add_holding("a", {.blocking = true});
  for (int value = 0; value < 4; ++value) send(target, value);
  EXPECT_EQ(resize(3).changed, texts{"services.a.workers: none -> 3"});
  EXPECT_EQ(handled_, (std::vector{0, 1, 2}));
  EXPECT_EQ(resize(3).changed, texts{});
}

TEST_F(a_worker_pool, moves_the_limit_of_open_calls) {
  const auto target = add_holding("a", {.concurrent = 2, .waiting_limit = 0});
  for (const int count : {3, 2}) {
    resize(count);
    for (int value = 0; value < 2 * count; ++value) EXPECT_EQ(*send(target, value), "open");
    EXPECT_TRUE(send(target, 9)->starts_with("overloaded"));
    for (const auto& response : std::exchange(held_, {})) response(0);
  }
}

TEST_F(a_worker_pool, lets_a_surplus_worker_finish_its_calls_and_gives_it_no_more) {
  const auto target = add_holding("a", {.workers = 2, .concurrent = 1, .retries = {.attempts = 1}});
  send(target, 0);
  const auto second = send(target, 1);
  send(target, 2);
  resize(1);
  pass(6s);  // longer than a supervisor waits for a stop
  EXPECT_EQ(workers(), "12");
  respond(1, 7);
  pass(100ms);
  EXPECT_EQ(*second, "7");
  EXPECT_EQ(workers(), "1");
  EXPECT_EQ(handled_, (std::vector{0, 1}));
}

TEST_F(a_worker_pool, loses_and_repeats_no_call_of_a_coroutine) {
  const auto handle = [this](const int& value, call_context& context) -> task<int> {
    handled_.push_back(value);
    co_await context.sleep(250ms);
    co_return value;
  };
  expect_resizes_under_load(services_.add_function("a", handle, {.concurrent = 3}));
}

TEST_F(a_worker_pool, loses_and_repeats_no_call_of_a_batch) {
  using results = std::vector<result<int>>;
  std::size_t max_size = 0;
  const auto handle = [&](const request_batch<int>& requests,
                          call_context& context) -> task<results> {
    max_size = std::max(max_size, requests.size());
    handled_.insert(handled_.end(), requests.begin(), requests.end());
    co_await context.sleep(250ms);
    co_return results(requests.begin(), requests.end());
  };
  expect_resizes_under_load(
      services_.add_function("a", handle, {.concurrent = 1, .batch = {.max_size = 4}}));
  EXPECT_GT(max_size, 1U);
}

TEST_F(a_worker_pool, reports_only_workers_that_get_calls_as_room) {
  const auto target = add_holding("a", {.concurrent = 1});
  reload_report report;
  root().environment().processes->pools.resize({}, {{"a", "workers", "2"}}, report);
  pass(100ms);
  EXPECT_EQ(workers(), "12");
  EXPECT_EQ(calls()->summarize_workers().count, 1U);
  pass(100ms);
  EXPECT_EQ(calls()->summarize_workers().count, 2U);
  for (int value = 0; value < 2; ++value) send(target, value);
  resize(1);
  EXPECT_EQ(workers(), "12");
  EXPECT_EQ(calls()->summarize_workers().count, 1U);
}

TEST_F(a_worker_pool, frees_the_state_of_a_draining_worker_whose_supervisor_restarts) {
  std::map<char, std::weak_ptr<int>> states;
  const auto make = [&](worker_context& context) {
    states[context.path.back()] = context.heir.get<int>(0);
    return [this](const int&, const troupe::reply<int>& respond) { held_.push_back(respond); };
  };
  const auto target = services_.add_workers("a", make, {.workers = 2, .concurrent = 1});
  for (int value = 0; value < 2; ++value) send(target, value);
  resize(1);
  const auto before = states;
  kill("a/workers");
  pass(5s);
  EXPECT_FALSE(before.at('1').expired());
  EXPECT_TRUE(before.at('2').expired());
}

TEST_F(a_worker_pool, keeps_a_draining_worker_that_is_wanted_again) {
  const auto target = add_holding("a", {.workers = 2, .concurrent = 1});
  for (int value = 0; value < 3; ++value) send(target, value);
  resize(1);
  resize(2);
  respond(1, 7);
  EXPECT_EQ(handled_.size(), 3U);
  EXPECT_EQ(starts_of("a/workers/worker-2"), 1U);
}

TEST_F(a_worker_pool, keeps_its_number_over_restarts_also_within_a_change) {
  const auto target = add_holding("a", {.workers = 2});
  for (const char* const killed : {"a/workers", "a/router", "a"}) {
    for (const std::string expected : {"1", "123"}) {
      for (int value = 0; value < 3; ++value) send(target, value, 1s);
      resize(static_cast<int>(expected.size()));
      kill(killed);
      pass(1min);
      EXPECT_EQ(workers(), expected) << killed;
      EXPECT_EQ(metric("troupe_router_workers{router=\"services/a\"}"), expected.size());
    }
  }
}

TEST_F(a_worker_pool, is_not_harmed_by_a_new_worker_that_cannot_start) {
  const int_service target(root().add_service(fragile({.restarts = {.max_restarts = 0}})));
  const detail::service_roster& roster = root().environment().processes->roster;
  is_broken_ = true;
  resize(2);
  EXPECT_EQ(*send(target, 1), "1");
  EXPECT_EQ(roster.health_report("n1").at(0).reason,
            "services/a/workers/worker-2 cannot start: [only for operators] no memory");
  EXPECT_FALSE(roster.check_readiness());
  resize(1);
  EXPECT_TRUE(roster.health_report("n1").empty());
  resize(2);
  is_broken_ = false;
  pass(1s);
  EXPECT_EQ(starts_of("a/workers/worker-2"), 1U);
  EXPECT_EQ(starts_of("a/workers/worker-1"), 1U);
}

TEST_F(a_worker_pool, removes_a_broken_worker_first) {
  root().add_service(fragile({.workers = 3}));
  is_broken_ = true;
  kill("a/workers/worker-1");
  resize(1);
  EXPECT_EQ(workers(), "2");
}

TEST_F(a_worker_pool, resizes_running_and_later_versions_but_no_shadow) {
  ASSERT_TRUE(root().begin_branch("a@2", root(), fragile({}), false));
  ASSERT_TRUE(root().begin_branch("a.shadow@2", root(), fragile({}), true));
  resize(3);
  const auto later = root().begin_branch("a@3", root(), fragile({}), false);
  settle();
  EXPECT_TRUE(later->started->ready());
  EXPECT_EQ((texts{workers("a@2"), workers("a@3"), workers("a.shadow@2")}),
            (texts{"123", "123", "1"}));
}

TEST_F(a_worker_pool, returns_to_the_number_of_the_program_unless_the_start_has_replaced_it) {
  at_start_ = {{"b", "workers", "2"}};
  add_holding("a", {.workers = 2});
  add_holding("b");
  resize(3);
  EXPECT_EQ(
      reload({}).needs_restart,
      texts{"services.b.workers: 2 -> none (give a number to change it while the node runs)"});
  EXPECT_EQ((texts{workers("a"), workers("b")}), (texts{"12", "12"}));
}

TEST_F(a_worker_pool, says_which_services_cannot_change) {
  add_bare("a");
  EXPECT_EQ(resize(2).needs_restart,
            texts{"services.a.workers: none -> 2 (a pipeline has exactly one worker)"});
  EXPECT_TRUE(reload({{"a", "max_workers", "2"}})
                  .needs_restart.at(0)
                  .ends_with("; remove max_workers, or the next start fails)"));
  services_.remove("a");
  detail::service_definition keyed = fragile({.breaker = {.enabled = false}});
  keyed.unoffered_codecs = std::exchange(keyed.codecs, {});
  root().add_service(keyed);
  EXPECT_NE(resize(2).needs_restart.at(0).find("a keyed service"), std::string::npos);
  EXPECT_EQ(workers(), "1");
  EXPECT_EQ(reload({{"b", "workers", "2"}}).changed,
            texts{"services.b.workers: none -> 2 (no such service runs yet)"});
}

TEST_F(a_worker_pool, follows_the_load_between_its_bounds) {
  at_start_ = {{"a", "min_workers", "2"}, {"a", "max_workers", "5"}};
  const auto target = add_holding("a", {.concurrent = 2});
  EXPECT_EQ(workers(), "12");
  for (int value = 0; value < 10; ++value) send(target, value);
  pass(5s);
  EXPECT_EQ(workers(), "12345");
  EXPECT_EQ(held_.size(), 10U);
  for (const auto& response : held_) response(0);
  reload({{"a", "max_workers", "4"}});
  EXPECT_EQ(workers(), "1234");
  pass(1min);
  EXPECT_EQ(workers(), "1");
}

TEST_F(a_worker_pool, does_not_grow_for_calls_that_only_wait_in_free_slots) {
  at_start_ = {{"a", "max_workers", "5"}};
  const auto target = add_holding("a");
  for (int value = 0; value < 10; ++value) send(target, value);
  pass(5s);
  EXPECT_EQ(workers(), "1");
}

TEST_F(a_worker_pool, rejects_bounds_that_cannot_hold) {
  at_start_ = {{"a", "min_workers", "3"}, {"a", "max_workers", "2"}, {"b", "max_workers", "2"}};
  EXPECT_EQ(thrown_by<std::invalid_argument>([&] { add_holding("a"); }),
            "services.a: min_workers needs a max_workers of at least 3");
  EXPECT_EQ(thrown_by<std::invalid_argument>([&] { add_bare("b"); }),
            "services.b.max_workers: a pipeline has exactly one worker; remove it");
  EXPECT_EQ(thrown_by<std::invalid_argument>([&] { add_holding("c", {.min_workers = 1}); }),
            "services.c: min_workers needs a max_workers of at least 1");
  EXPECT_THROW(add_bare("d", {.max_workers = 2}), std::invalid_argument);
  EXPECT_THROW(add_holding("e", {.max_workers = 10'001}), std::invalid_argument);
  EXPECT_NO_THROW(add_holding("f", {.max_workers = 10'000}));
}

TEST_F(a_worker_pool, has_the_bounds_of_the_program_where_no_key_overrides_them) {
  at_start_ = {{"a", "min_workers", "2"}};
  add_holding("a", {.min_workers = 3, .max_workers = 4});
  EXPECT_EQ(workers(), "12");
  EXPECT_EQ(reload({{"a", "min_workers", "5"}}).needs_restart,
            texts{"services.a.min_workers: 2 -> 5 (min_workers needs a max_workers of at least 5, "
                  "or the next start fails)"});
  EXPECT_EQ(workers(), "12");
  reload({});
  EXPECT_EQ(workers(), "123");
  reload({{"a", "min_workers", "4"}});
  EXPECT_EQ(workers(), "1234");
}

TEST(dropped_spares, are_refilled_once_when_the_worker_that_cannot_start_is_gone) {
  const auto starts = std::make_shared<detail::worker_starts>();
  detail::process_service::setup parts;
  parts.command = std::make_shared<detail::held_command>();
  parts.starts = starts;
  detail::process_service processes(std::move(parts));
  starts->note_success("worker-1");
  EXPECT_FALSE(processes.claim_refill());
  starts->note_failure("worker-2", "no memory");
  processes.drop_spares();
  EXPECT_FALSE(processes.claim_refill());
  starts->forget("worker-2");
  EXPECT_TRUE(processes.claim_refill());
  EXPECT_FALSE(processes.claim_refill());
}

}  // namespace
}  // namespace troupe::test::pools

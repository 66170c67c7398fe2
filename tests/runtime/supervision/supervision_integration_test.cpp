#include <troupe/module/supervision.hpp>

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <mutex>

#include "runtime/apps/discovery/routers.hpp"
#include "tests/runtime/supervision/crash_scenario.hpp"

// Tests a stage whose workers crash, with detached workers on the real scheduler.

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using namespace supervision;

constexpr std::uint64_t seed = 20'240'607;
constexpr std::size_t clients = 8;
constexpr std::size_t workers = 2;

#if defined(__SANITIZE_THREAD__)
constexpr std::size_t requests = 8'000;
// With a higher value ThreadSanitizer reports false races, because the CAF package is not
// instrumented.
constexpr std::size_t max_throughput = 1;
#else
constexpr std::size_t requests = 100'000;
constexpr std::size_t max_throughput = 5;
#endif

std::size_t resident_bytes() {
  std::ifstream statm("/proc/self/statm");
  std::size_t total = 0;
  std::size_t resident = 0;
  statm >> total >> resident;
  return resident * static_cast<std::size_t>(sysconf(_SC_PAGESIZE));
}

caf::actor_system_config& configured(caf::actor_system_config& config) {
  config.set("scheduler.policy", caf::atom("sharing"));
  config.set("scheduler.max-threads", std::size_t{2});
  config.set("scheduler.max-throughput", max_throughput);
  register_troupe(config);
  return config;
}

/// Runs a tree like that of a node: the root has a router and the supervisor "stage", which has the
/// workers.
class supervision_integration : public ::testing::Test {
 protected:
  supervision_integration() : system_(configured(config_)) {
    std::cout << "seed " << seed << ", " << requests << " requests\n";
  }

  void start(supervisor_spec stage_rules, routing::routing_options routing = {}) {
    supervisor_plan stage{stage_rules, {}, {"router"}};
    for (std::size_t number = 0; number < workers; ++number) {
      const auto spawn = [this, number](spawn_context& context) {
        history_[number].reset();  // an heir may have only one owner
        history_[number] = context.heir.get<worker_history>();
        return spawn_worker<actor_base<unreliable_worker_state>>(
            context, placement::detached, scenario_, history_[number], context.seed);
      };
      stage.children.push_back(
          actor_child("worker-" + std::to_string(number + 1), spawn, placement::detached));
    }
    supervisor_plan plan;
    plan.rules.max_restarts = 3;
    plan.children.push_back(actor_child("router", [this, routing](spawn_context& context) {
      auto router = routing::spawn_stage_router(context.system, {routing});
      router_.set_value(router);
      return caf::actor_cast<caf::actor>(router);
    }));
    plan.children.push_back(supervisor_child("stage", std::move(stage)));
    tree_environment environment{
        .seed = seed, .decorate = {}, .log = [this](const lifecycle_event& event) {
          const std::lock_guard lock(log_guard_);
          ++log_[{event.type, event.path}];
        }};
    top_ = spawn_root(system_, std::move(plan), std::move(environment));
    caf::scoped_actor self{system_};
    self->request(top_, caf::infinite, start_atom::value)
        .receive([](caf::ok_atom) {},
                 [](const caf::error& error) { FAIL() << to_error(error).text; });
    stage_ = router_.get_future().get();
  }

  client_report run_clients() {
    std::vector<std::future<client_report>> results;
    for (std::size_t number = 0; number < clients; ++number) {
      auto done = std::make_shared<std::promise<client_report>>();
      results.push_back(done->get_future());
      const auto jobs_per_client = requests / clients;
      system_.spawn<actor_base<client_state>>(stage_, number * jobs_per_client + 1, jobs_per_client,
                                              done);
    }
    client_report total;
    for (auto& result : results) total.add(result.get());
    return total;
  }

  routing::router_report query_router() {
    routing::router_report out;
    caf::scoped_actor self{system_};
    self->request(stage_, caf::infinite, routing::router_report_atom::value)
        .receive([&](const routing::router_report& report) { out = report; },
                 [](const caf::error&) {});
    return out;
  }

  supervision_report query_supervisor() {
    supervision_report out;
    caf::scoped_actor self{system_};
    self->request(top_, caf::infinite, counters_atom::value)
        .receive([&](const supervision_report& report) { out = report; }, [](const caf::error&) {});
    return out;
  }

  void stop() {
    {
      // It must end before `await_all_actors_done` below, which would wait for it.
      caf::scoped_actor self{system_};
      self->request(top_, caf::infinite, stop_atom::value)
          .receive([](caf::ok_atom) {}, [](const caf::error&) {});
    }
    stage_ = nullptr;
    top_ = nullptr;
    system_.await_all_actors_done();
  }

  // Prints how long the workers took from a crash until they served again.
  void print_recovery() {
    std::vector<duration> all;
    for (const auto& history : history_) {
      all.insert(all.end(), history->until_serving.begin(), history->until_serving.end());
    }
    ASSERT_FALSE(all.empty());
    std::sort(all.begin(), all.end());
    const auto percentile = [&](double fraction) {
      const auto rank = static_cast<std::size_t>(fraction * static_cast<double>(all.size() - 1));
      return std::chrono::duration_cast<std::chrono::microseconds>(all[rank]).count();
    };
    std::cout << "crash to serving: " << all.size() << " crashes, p50 " << percentile(0.5)
              << " us, p99 " << percentile(0.99) << " us, max " << percentile(1) << " us\n";
  }

  std::uint64_t logged(lifecycle_event::kind kind, const std::string& path) {
    const std::lock_guard lock(log_guard_);
    return log_[{kind, path}];
  }

  caf::actor_system_config config_;
  caf::actor_system system_;
  std::shared_ptr<crash_scenario> scenario_ = std::make_shared<crash_scenario>(requests);
  std::array<std::shared_ptr<worker_history>, workers> history_;
  std::promise<routing::stage_router> router_;
  supervisor top_;
  routing::stage_router stage_;
  std::mutex log_guard_;
  std::map<std::pair<lifecycle_event::kind, std::string>, std::uint64_t> log_;
};

constexpr supervisor_spec unlimited_restarts{.restart_strategy = strategy::one_for_one,
                                             .max_restarts = 1'000'000,
                                             .period = 30s,
                                             .shutdown_on = auto_shutdown::never};

// When 1 % of all executions throw, one request in 10,000 kills two workers by chance. With a limit
// of 5 kills it is one in 10^10.
constexpr routing::routing_options lenient{.kills_limit = 5};

TEST_F(supervision_integration, no_caller_notices_when_one_percent_of_the_executions_crash) {
  scenario_->crash_ratio = 0.01;
  start(unlimited_restarts, lenient);
  const auto before = resident_bytes();
  const auto begin = std::chrono::steady_clock::now();
  const auto report = run_clients();
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - begin;
  const auto after = resident_bytes();
  const auto routed = query_router();
  const auto supervised = query_supervisor();
  std::cout << elapsed.count() << " s, " << scenario_->crashes << " crashes, resident "
            << before / 1024 << " KiB before, " << after / 1024 << " KiB after\n";
  stop();
  print_recovery();
  EXPECT_EQ(report.by_code, (std::map<errc, std::uint64_t>{{errc::none, requests}}));
  EXPECT_EQ(report.answered_twice, 0u);
  EXPECT_EQ(routed.counters.crashes, scenario_->crashes);
  EXPECT_EQ(supervised.deaths, scenario_->crashes);
  EXPECT_EQ(logged(lifecycle_event::kind::ended, "stage/worker-1") +
                logged(lifecycle_event::kind::ended, "stage/worker-2"),
            scenario_->crashes + workers);
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
  EXPECT_LT(after, before + (32U << 20U));
#endif
}

TEST_F(supervision_integration, exactly_the_poisonous_requests_are_answered_as_poisoned) {
  scenario_->crash_ratio = 0.01;
  std::mt19937_64 random(seed);
  while (scenario_->poisonous.size() < 100) scenario_->poisonous.insert(random() % requests + 1);
  start(unlimited_restarts, lenient);
  const auto report = run_clients();
  stop();
  print_recovery();
  EXPECT_EQ(report.poisoned, scenario_->poisonous);
  EXPECT_EQ(report.by_code,
            (std::map<errc, std::uint64_t>{{errc::none, requests - 100}, {errc::poisoned, 100}}));
}

TEST_F(supervision_integration, by_default_two_kills_make_a_request_poisonous) {
  scenario_->crash_ratio = 0.01;
  std::mt19937_64 random(seed);
  while (scenario_->poisonous.size() < 100) scenario_->poisonous.insert(random() % requests + 1);
  start(unlimited_restarts);
  const auto report = run_clients();
  stop();
  EXPECT_EQ(report.poisoned, scenario_->killed_at_least(2));
  EXPECT_TRUE(scenario_->killed_at_least(3).empty());
  EXPECT_EQ(report.by_code.at(errc::none) + report.poisoned.size(), requests);
}

TEST_F(supervision_integration, with_default_limits_the_tree_gives_up_and_answers_every_request) {
  scenario_->crash_ratio = 0.01;
  start({});
  const auto report = run_clients();
  system_.await_all_actors_done();  // the tree gives up and ends by itself
  std::uint64_t answers = 0;
  for (const auto& [code, count] : report.by_code) {
    std::cout << to_string(code) << " " << count << "\n";
    answers += count;
  }
  EXPECT_EQ(answers, requests);
  EXPECT_EQ(report.answered_twice, 0u);
  EXPECT_EQ(report.by_code.count(errc::crashed), 0u);
  EXPECT_GT(report.by_code.at(errc::unavailable), 0u);
  EXPECT_EQ(logged(lifecycle_event::kind::gave_up, "stage"), 4u);
  EXPECT_EQ(logged(lifecycle_event::kind::gave_up, ""), 1u);
  EXPECT_GE(scenario_->crashes, 4u * 6u);
}

}  // namespace
}  // namespace troupe::test

#include <troupe/alerts.hpp>
#include <troupe/cluster_simulation.hpp>
#include <troupe/module.hpp>

#include <sstream>

#include "runtime/modules/jobs/planner.hpp"
#include "runtime/store/backup_file.hpp"
#include "runtime/store/store_module.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::jobs::node_tests {
namespace {

using namespace std::chrono_literals;

std::string outcomes_of(const jobs_handle& jobs) {
  return join(*jobs.history("report"), " ", &job_attempt::outcome);
}

/// The workers of a node, without their threads.
struct driven_node {
  void tick() {
    if (!plans) {
      plans.emplace(jobs, [this](int, const auto& attempt) { mailbox.push_back(attempt); }, heir);
    }
    plans->tick();
  }
  void run_attempts() {
    for (const auto& attempt : std::exchange(mailbox, {})) {
      if (attempt->begin()) static_cast<void>(attempt->execute());
    }
  }

  std::shared_ptr<scheduler> jobs;
  heir_slot heir = {};
  std::optional<planner> plans = {};  // `reset` is its crash.
  scheduler::attempt_list mailbox = {};
};

/// Two nodes on one store. The test is their threads, and sets the time.
class two_schedulers : public store::store_fixture {
 protected:
  two_schedulers() : store_fixture(false) {
    store.implementation()->modules = {{"jobs", job_migrations()}};
    store.implementation()->simulated = {[this] { return whole_ms(now_.time_since_epoch()); },
                                         [this](const std::function<void()>& call) {
                                           if (is_down_) return error{errc::unavailable, "down"};
                                           call();
                                           return error{};
                                         }};
  }

  driven_node make_node(const char* name) {
    const std::shared_ptr<job_surroundings> node(
        new job_surroundings{.store = store,
                             .settings = {.threads = 1, .history = 10},
                             .metrics = metrics_,
                             .log = {},
                             .now = [this] { return now_; },
                             .name = name});
    return {std::make_shared<scheduler>(node)};
  }
  void schedule(const job_task& task, const job_options& options = {}) {
    first_.schedule("@hourly", "report", task, options);
    second_.schedule("@hourly", "report", [this] { ++runs_on_second_; }, options);
  }
  void pass(duration time, std::initializer_list<driven_node*> nodes) {
    for (const time_point end = now_ + time; now_ < end;) {
      now_ += 1s;
      for (driven_node* node : nodes) node->tick();
      for (driven_node* node : nodes) node->run_attempts();
    }
  }

  time_point now_{1000h};
  bool is_down_ = false;
  int runs_on_second_ = 0;
  std::shared_ptr<telemetry::metrics> metrics_ = std::make_shared<telemetry::metrics>();
  driven_node first_node_ = make_node("first");
  driven_node second_node_ = make_node("second");
  scheduler& first_ = *first_node_.jobs;
  scheduler& second_ = *second_node_.jobs;
};

TEST_F(two_schedulers, keep_the_lease_of_a_long_run_and_reject_an_order_meanwhile) {
  schedule([&](const job_run& run) {
    pass(10min, {&first_node_, &second_node_});
    EXPECT_FALSE(run.should_stop());
    EXPECT_EQ(second_.run("report").error().code, errc::fenced);
  });
  pass(90min, {&first_node_, &second_node_});
  EXPECT_EQ(outcomes_of(second_), "succeeded");
  EXPECT_EQ(runs_on_second_, 0);
}

TEST_F(two_schedulers, keep_a_lease_and_the_later_calendar_through_a_crash_of_the_planner) {
  first_.schedule("* * * * *", "report",
                  [&](const job_run& run) {
                    first_node_.plans.reset();
                    pass(10min, {&first_node_, &second_node_});
                    EXPECT_FALSE(run.should_stop());
                  },
                  {});
  second_.schedule("@hourly", "report", [] {}, {});
  pass(90min, {&first_node_, &second_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded");
  EXPECT_EQ(first_.list()->at(0).calendar, "@hourly");
}

TEST_F(two_schedulers, execute_an_order_once_although_its_message_is_lost_and_repeated) {
  int runs = 0;
  schedule([&] { ++runs; });
  ASSERT_TRUE(first_.order("report", "ann"));
  first_node_.tick();
  first_node_.mailbox.clear();
  first_node_.plans.reset();
  first_node_.tick();
  pass(1min, {&first_node_, &second_node_});
  EXPECT_EQ(runs, 1);
  EXPECT_EQ(outcomes_of(first_), "succeeded");
  EXPECT_TRUE(first_.attempts()->empty());
}

TEST_F(two_schedulers, let_jobs_take_turns_on_one_runner) {
  std::string order;
  for (const char* name : {"a", "b"})
    first_.schedule("* * * * * *", name, [&order, name] { order += name; }, {});
  pass(5s, {&first_node_});
  EXPECT_EQ(order, "abab");
}

TEST_F(two_schedulers, take_over_from_a_paused_node_and_fence_its_writes) {
  schedule([&](const job_run& run) {
    pass(29s, {&second_node_});
    EXPECT_FALSE(run.should_stop());
    pass(11s, {&second_node_});
    EXPECT_TRUE(run.should_stop());
    EXPECT_EQ(run.lease().put("key", "value").code, errc::fenced);
    EXPECT_EQ(run.transaction([](store::sql_connection&) { ADD_FAILURE(); }).code, errc::fenced);
  });
  pass(1h, {&first_node_, &second_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded lost");
  EXPECT_EQ(runs_on_second_, 1);
}

TEST_F(two_schedulers, record_an_outcome_when_the_database_is_back_without_a_second_run) {
  schedule([&] { is_down_ = true; });
  pass(70min, {&first_node_});
  is_down_ = false;
  pass(10min, {&first_node_, &second_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded");
}

TEST_F(two_schedulers, fail_an_attempt_after_max_time_and_retry_it_elsewhere) {
  schedule([&] { pass(3min, {&first_node_, &second_node_}); }, {.max_time = 2min});
  pass(1h, {&first_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded failed");
  EXPECT_EQ(runs_on_second_, 1);
}

TEST_F(two_schedulers, record_missed_times_and_bound_the_history) {
  schedule([] {});
  pass(1s, {&first_node_});
  now_ += 5h;
  is_down_ = true;
  first_node_.tick();
  is_down_ = false;
  EXPECT_PRED2(contains, metrics_->text(), R"(troupe_job_overdue_seconds{name="report"} 14401)");
  pass(1s, {&second_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded missed");
  for (int count = 0; count < 20; ++count) ASSERT_TRUE(first_.run("report"));
  EXPECT_EQ(sql("SELECT 1 FROM job_history")->size(), 10U);
  EXPECT_EQ(first_.list()->at(0).next_ms, whole_ms(1006h));
}

TEST_F(two_schedulers, use_the_calendar_of_the_node_that_has_started_last) {
  first_.schedule("* * * * *", "report", [] {}, {});
  second_.schedule("@hourly", "report", [] {}, {});
  pass(61min, {&first_node_, &second_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded");
}

TEST_F(two_schedulers, leave_no_file_and_no_series_for_an_idle_or_paused_job) {
  bool is_needed = false;
  schedule([] {}, {.is_needed = [&] { return is_needed; }});
  pass(1h, {&first_node_});
  EXPECT_EQ(first_.list()->at(0).state, "idle");
  is_needed = true;
  first_.reload({.paused = {"report"}});
  pass(1h, {&first_node_});
  EXPECT_FALSE(store.exists());
  EXPECT_EQ(metrics_->text(), "");
  first_.reload({});
  pass(1h, {&first_node_});
  EXPECT_EQ(outcomes_of(first_), "succeeded");
}

TEST_F(two_schedulers, reject_an_invalid_job) {
  const auto rejection = [&](const char* text, const char* name, const job_options& options) {
    try {
      first_.schedule(text, name, [] {}, options);
    } catch (const std::invalid_argument& failure) {
      return std::string(failure.what());
    }
    return std::string();
  };
  EXPECT_EQ(rejection("@daily", "report", {.retries = 20}), "");
  EXPECT_EQ(rejection("@daily", "report", {}), "job 'report': the name is taken");
  EXPECT_PRED2(contains, rejection("@daily", "a b", {}), "no name");
  EXPECT_PRED2(contains, rejection("daily", "a", {}), "calendar");
  EXPECT_PRED2(contains, rejection("@daily", "a", {.retries = 21}), "retries");
}

using a_watched_store = two_schedulers;

TEST_F(a_watched_store, shows_an_orphan_within_24_spot_checks_and_then_until_it_is_gone) {
  const std::string orphan = "INSERT INTO job_history VALUES ('gone', 1, 0, 0, 0, 1, '', '', '')";
  EXPECT_EQ(store.query(orphan).error().code, errc::bad_input);
  ASSERT_TRUE(sql("PRAGMA foreign_keys = OFF") && sql(orphan));
  std::uint64_t turn = 1;
  while (turn < 24 && store.spot_check(turn)->empty()) ++turn;
  EXPECT_EQ(store.spot_check(turn)->size() + store.spot_check(turn + 1)->size(), 2U);
  EXPECT_PRED2(contains, store.maintenance()->spot_check_problem, "job_history: rows that refer");
  ASSERT_TRUE(sql("DELETE FROM job_history"));
  EXPECT_TRUE(store.spot_check(turn)->empty());
}

TEST_F(a_watched_store, counts_a_call_that_gets_no_connection) {
  const durable_store hasty = store.with_timeout(10ms);
  store::define_store_metrics(*metrics_, hasty);
  EXPECT_FALSE(hasty.read([&](store::sql_connection&) { EXPECT_FALSE(hasty.query("SELECT 1")); }));
  EXPECT_PRED2(contains, metrics_->text(), "troupe_database_pool_exhausted_total 1");
}

bool is_intact_backup(const std::string& bytes) try {
  std::istringstream input(bytes);
  store::read_backup(input, [](store::backup_record&) {});
  return true;
} catch (const store::sql_error&) {
  return false;
}

TEST(a_backup_file, is_rejected_after_each_cut_and_each_flipped_bit) {
  std::string bytes;
  store::backup_writer writer([&](std::string_view part) { bytes += part; });
  writer.add({store::record_kind::row, {{"a\n:b"}, {"", store::field_type::null}}});
  writer.finish();
  ASSERT_TRUE(is_intact_backup(bytes));
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    std::string changed = bytes;
    changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_FALSE(is_intact_backup(changed) || is_intact_backup(bytes.substr(0, bit / 8))) << bit;
  }
}

struct reporting : node_module {
  reporting(const module_context& node, const char* text, const job_task& task) {
    node.find<jobs_handle>().schedule(text, "report", task,
                                      {.missed = missed_runs::run_all, .backoff = 1s});
  }
};

module_definition reporting_module(const char* text, const job_task& task) {
  return define_module<reporting>("reporting", text, task).needs("jobs");
}

simulation_report play_jobs(const simulation_options& options) {
  std::map<std::int64_t, int> runs;  // by the number of their time
  std::uint64_t fencing = 0;
  simulation_options quick = options;
  quick.settings.of<job_settings>().lease_time = 3s;
  simulation world(quick);
  const auto task = [&](const job_run& run) {
    if (++runs[run.scheduled_ms() / 2000] > 1 && run.attempt() == 1)
      world.violate("one first attempt");
    if (std::exchange(fencing, run.lease().fencing()) >= run.lease().fencing())
      world.violate("fencing rises");
  };
  cluster_simulation cluster(world, 0, {});
  for (const char* name : {"n1", "n2", "n3"}) {
    cluster.add_node(name, [](group&, cluster_handle&) {},
                     {jobs_module(), reporting_module("*/2 * * * * *", task)});
  }
  world.inject("node_crash", "target: 'n2/*', from: 3s, down: 1s");
  world.inject("crash", "how: kill, target: '*/services/job-*', every: 300ms");
  world.inject("store_stall", "from: 8s, lasts: 5s");
  world.inject("partition", "how: alone, from: 18s, lasts: 5s");
  world.require("each time has its run", [&] {
    return runs.size() >= 19 && runs.rbegin()->first - runs.begin()->first + 1 == std::ssize(runs);
  });
  return world.run(40s);
}

TEST(jobs_in_a_simulation, run_for_each_time_despite_crashes_partitions_and_a_lost_store) {
  const exploration found = explore(5, play_jobs);
  EXPECT_TRUE(found.passed()) << found;
  EXPECT_EQ(play_jobs({}).hash, play_jobs({}).hash);
}

TEST(jobs_in_a_simulation, raise_an_alert_after_three_retries) {
  simulation world;
  world.node("shop",
             {store_module(), jobs_module(), alerts_module(),
              reporting_module("*/5 * * * *", [] { throw std::runtime_error("no paper"); })});
  std::string alerts;
  std::string outcomes;
  world.at(7min, [&] {
    outcomes = outcomes_of(world.find_module<jobs_handle>("shop"));
    world.request("shop", {.path = "/v1/alerts"},
                  [&](const result<http_response>& page) { alerts = page->body; });
  });
  EXPECT_TRUE(world.run(7min + 1s).passed());
  EXPECT_EQ(outcomes, "failed failed failed failed");
  EXPECT_PRED2(contains, alerts, "troupe_job_failed_runs is 1");
}

}  // namespace
}  // namespace troupe::jobs::node_tests

#include "actors/sla/objective_monitor_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "actors/sla/metric_sampler_actor.hpp"
#include "tests/support/make_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

objective memory_objective() {
  objective objective;
  objective.name = "memory";
  objective.metric = metric_selector{"m", {}};
  objective.threshold = 5;
  objective.window = 10min;
  objective.target = 0.9;
  objective.page_factor = 9;
  objective.ticket_factor = 5;
  return objective;
}

/// Runs a sampler and one monitor for a metric that the test controls.
class objective_monitor_test : public virtual_time {
 protected:
  objective_monitor_actor start_monitor() {
    auto publish = [this](objective_status_ptr status) { published_ = std::move(status); };
    auto changed = [this](const objective_status& status) { changes_.push_back(status.state); };
    auto monitor = owned(system().spawn<actor_base<sla::objective_monitor_state>>(
        sla::objective_monitor_state::dependencies{.monitor = monitor_,
                                                   .metrics = metrics_,
                                                   .publish = publish,
                                                   .on_change = changed,
                                                   .time = {}}));
    settle();
    return monitor;
  }
  metric_sampler_actor start_sampler() {
    auto sampler = owned(system().spawn<actor_base<sla::metric_sampler_state>>(
        [this](const objective&) { return sample_; }, actor_clock{}));
    settle();
    return sampler;
  }

  std::optional<metric_sample> sample_ =
      metric_sample{.value = 1, .of = 0, .bounds = {}, .cumulative = {}};
  std::shared_ptr<sla::objective_monitor> monitor_ =
      std::make_shared<sla::objective_monitor>(memory_objective());
  std::shared_ptr<sla::objective_metrics> metrics_ = make_metrics<sla::objective_metrics>("memory");
  objective_status_ptr published_;
  std::vector<objective_state> changes_;
};

TEST_F(objective_monitor_test, publishes_its_status_at_once_and_after_each_slice) {
  const auto monitor = start_monitor();
  ASSERT_TRUE(published_);
  EXPECT_EQ(published_->good, 0U);
  caf::anon_send(start_sampler(), objective_route{memory_objective(), monitor});
  advance(61s);
  EXPECT_GE(published_->good, 5U);
  EXPECT_TRUE(changes_.empty());
}

TEST_F(objective_monitor_test, reports_each_change_of_state_once) {
  caf::anon_send(start_sampler(), objective_route{memory_objective(), start_monitor()});
  advance(10min);
  sample_->value = 9;
  advance(5min);
  sample_->value = 1;
  advance(20min);
  EXPECT_EQ(changes_, (std::vector{objective_state::at_risk, objective_state::violated,
                                   objective_state::at_risk, objective_state::ok}));
}

TEST_F(objective_monitor_test, the_next_incarnation_continues_with_the_same_measurements) {
  const auto sampler = start_sampler();
  const auto first = start_monitor();
  caf::anon_send(sampler, objective_route{memory_objective(), first});
  advance(5min);
  const auto seen = published_->good;
  caf::anon_send_exit(first, caf::exit_reason::kill);
  settle();
  caf::anon_send(sampler, objective_route{memory_objective(), start_monitor()});
  EXPECT_GE(published_->good, seen);
  advance(5min);
  EXPECT_GT(published_->good, seen);
}

TEST_F(objective_monitor_test, gets_no_samples_after_its_route_was_removed) {
  const auto sampler = start_sampler();
  caf::anon_send(sampler, objective_route{memory_objective(), start_monitor()});
  advance(2min);
  const auto seen = published_->good;
  caf::anon_send(sampler, objective_route{memory_objective(), {}});
  advance(5min);
  EXPECT_EQ(published_->good, seen);
}

TEST_F(objective_monitor_test, a_missing_metric_is_published_as_silent) {
  sample_.reset();
  caf::anon_send(start_sampler(), objective_route{memory_objective(), start_monitor()});
  advance(2min);
  EXPECT_TRUE(published_->silent);
  EXPECT_GE(published_->missing, 90U);
}

TEST_F(objective_monitor_test, publishes_every_sixtieth_update_while_no_slice_ends) {
  const auto monitor = start_monitor();
  for (std::uint64_t updates = 1; updates <= 121; ++updates) {
    caf::anon_send(monitor, metric_update{});
    settle();
    ASSERT_EQ(published_->missing, updates / 60 * 60);
  }
}

TEST_F(objective_monitor_test, the_next_incarnation_does_not_report_the_inherited_state_again) {
  sample_->value = 9;
  caf::anon_send(start_sampler(), objective_route{memory_objective(), start_monitor()});
  advance(5min);
  ASSERT_EQ(published_->state, objective_state::violated);
  changes_.clear();
  start_monitor();
  EXPECT_TRUE(changes_.empty());
}

TEST_F(objective_monitor_test, measures_without_anybody_to_notify) {
  sample_->value = 9;
  const auto monitor = owned(system().spawn<actor_base<sla::objective_monitor_state>>(
      sla::objective_monitor_state::dependencies{
          .monitor = monitor_, .metrics = metrics_, .publish = {}, .on_change = {}, .time = {}}));
  caf::anon_send(start_sampler(), objective_route{memory_objective(), monitor});
  advance(2min);
  EXPECT_EQ(monitor_->state(), objective_state::violated);
}

/// The metric of an objective has the value of its threshold.
class metric_sampler_test : public virtual_time {
 protected:
  using updates = std::vector<std::string>;

  /// An empty `monitor` removes the route.
  void route(const std::string& name, int threshold, const std::string& monitor) {
    objective_route message;
    message.definition.name = name;
    message.definition.threshold = threshold;
    if (!monitor.empty()) {
      message.monitor = system().spawn([this, monitor]() -> objective_monitor_actor::behavior_type {
        return {[this, monitor](const metric_update& update) {
          received_.push_back(monitor + std::to_string(static_cast<int>(update.sample->value)));
        }};
      });
    }
    caf::anon_send(sampler_, message);
  }

  /// Returns the name of the monitor with the value, for each update since the previous call.
  updates received_after(duration time) {
    advance(time);
    std::ranges::sort(received_);
    return std::exchange(received_, {});
  }

  updates received_;
  int reads_ = 0;
  metric_sampler_actor sampler_ = owned(system().spawn<actor_base<sla::metric_sampler_state>>(
      [this](const objective& watched) {
        ++reads_;
        return metric_sample{.value = watched.threshold};
      },
      actor_clock{}));
};

TEST_F(metric_sampler_test, samples_a_new_route_at_once_and_all_routes_twice_a_second) {
  route("memory", 1, "a");
  route("latency", 2, "b");
  EXPECT_EQ(received_after(0s), (updates{"a1", "b2"}));
  for (int period = 0; period < 2; ++period) {
    EXPECT_EQ(received_after(500ms - 1ns), updates{});
    EXPECT_EQ(received_after(1ns), (updates{"a1", "b2"}));
  }
}

TEST_F(metric_sampler_test, a_route_replaces_or_removes_only_that_of_the_same_name) {
  route("memory", 1, "a");
  route("latency", 2, "b");
  route("errors", 3, "c");
  route("latency", 4, "d");
  route("errors", 3, "");
  route("unknown", 5, "");
  EXPECT_EQ(received_after(0s), (updates{"a1", "b2", "c3", "d4"}));
  EXPECT_EQ(received_after(500ms), (updates{"a1", "d4"}));
  EXPECT_EQ(reads_, 6);
}

}  // namespace
}  // namespace troupe::test

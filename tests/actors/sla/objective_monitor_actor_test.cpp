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

}  // namespace
}  // namespace troupe::test

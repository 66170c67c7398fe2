#include "actors/apps/discovery/deadlines/sla_monitor_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/support/observed_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class sla_monitor_test : public virtual_time {
 protected:
  sla_monitor_actor start() {
    auto changed = [this](const deadlines::compliance_window::reading& reading) {
      reported_.push_back(reading.met);
    };
    auto monitor = owned(system().spawn<actor_base<deadlines::sla_monitor_state>>(
        deadlines::sla_monitor_state::dependencies{
            .window = window_, .metrics = metrics_.get(), .on_change = changed, .time = {}}));
    settle();
    return monitor;
  }

  observed_metrics<deadlines::sla_metrics> metrics_;
  std::shared_ptr<deadlines::compliance_window> window_ =
      std::make_shared<deadlines::compliance_window>(
          deadlines::compliance_window::options{1min, 60, 0.9});
  std::vector<bool> reported_;
};

TEST_F(sla_monitor_test, reports_its_first_reading_and_then_each_change_once) {
  const auto monitor = start();
  advance(500ms);
  EXPECT_EQ(reported_, (std::vector<bool>{true}));
  caf::anon_send(monitor, sla_counts{8, 2});
  advance(1s);
  EXPECT_EQ(reported_, (std::vector<bool>{true, false}));
  caf::anon_send(monitor, sla_counts{90, 0});
  advance(1s);
  EXPECT_EQ(reported_, (std::vector<bool>{true, false, true}));
}

TEST_F(sla_monitor_test, the_next_incarnation_continues_with_the_window_and_reports_its_state) {
  caf::anon_send(start(), sla_counts{1, 9});
  advance(500ms);
  ASSERT_EQ(reported_, (std::vector<bool>{false}));
  start();
  advance(500ms);
  EXPECT_EQ(reported_, (std::vector<bool>{false, false}));
}

TEST_F(sla_monitor_test, counts_answers_at_once_and_publishes_the_window_every_500_ms) {
  const auto monitor = start();
  caf::anon_send(monitor, sla_counts{6, 2});
  advance(500ms - 1ns);
  EXPECT_EQ(metrics_.samples(),
            (std::map<std::string, double>{{"troupe_sla_answers_total in_time=yes", 6},
                                           {"troupe_sla_answers_total in_time=no", 2}}));
  advance(1ns);
  EXPECT_DOUBLE_EQ(metrics_.value_of("troupe_sla_burn_rate"), 2.5);
  caf::anon_send(monitor, sla_counts{0, 4});
  advance(500ms - 1ns);
  EXPECT_EQ(metrics_.value_of("troupe_sla_in_time_share"), 0.75);
  advance(1ns);
  EXPECT_EQ(metrics_.value_of("troupe_sla_in_time_share"), 0.5);
}

TEST_F(sla_monitor_test, recovers_without_answers_when_the_misses_have_left_the_window) {
  const auto monitor = start();
  advance(10s);
  caf::anon_send(monitor, sla_counts{0, 1});
  advance(59s);
  EXPECT_EQ(reported_, (std::vector<bool>{true, false}));
  advance(1s);
  EXPECT_EQ(reported_, (std::vector<bool>{true, false, true}));
}

TEST_F(sla_monitor_test, works_without_a_listener) {
  const auto monitor = owned(system().spawn<actor_base<deadlines::sla_monitor_state>>(
      deadlines::sla_monitor_state::dependencies{
          .window = window_, .metrics = metrics_.get(), .on_change = {}, .time = {}}));
  advance(1s);
  caf::anon_send(monitor, sla_counts{1, 1});
  advance(1s);
  EXPECT_EQ(metrics_.value_of("troupe_sla_in_time_share"), 0.5);
}

}  // namespace
}  // namespace troupe::test

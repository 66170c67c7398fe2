#include <filesystem>
#include <fstream>

#include "runtime/cluster/transport/certificates.hpp"
#include "tests/runtime/node/scripted_node.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

using node_reload = scripted_node;

TEST_F(node_reload, passes_on_and_logs_what_has_changed_and_keeps_what_needs_a_restart) {
  start();
  auto wanted = settings_;
  wanted.http.access_log_rate = 7;
  wanted.node.name = "market";
  ASSERT_TRUE(node_->reload(wanted));
  EXPECT_EQ(calls_, (lines{"server.configure", "shop.reload corner 7", "stock.reload corner 7"}));
  EXPECT_EQ(server_config_.settings.access_log_rate, 7U);
  EXPECT_EQ(log_->take(), (lines{"warn setting_changed setting=http.access_log_rate: 20 -> 7",
                                 "warn restart_needed setting=node.name: corner -> market",
                                 "info reloaded changes=1"}));
  ASSERT_TRUE(node_->reload(wanted));
  EXPECT_EQ(log_->take(), (lines{"warn restart_needed setting=node.name: corner -> market",
                                 "info reloaded changes=0"}));
}

TEST_F(node_reload, a_failure_shows_in_the_log_and_in_a_metric_until_the_next_success) {
  start();
  EXPECT_EQ(metric("troupe_last_reload_successful"), "1");
  EXPECT_EQ(node_->reload(error{errc::bad_config, "line 3 is odd"}).error().text, "line 3 is odd");
  EXPECT_EQ(log_->take(), lines{"error reload_failed reason=line 3 is odd"});
  EXPECT_EQ(metric("troupe_last_reload_successful"), "0");
  EXPECT_TRUE(node_->reload(settings_));
  EXPECT_EQ(metric("troupe_last_reload_successful"), "1");
}

TEST_F(node_reload, a_bad_setting_changes_nothing) {
  start();
  auto wanted = settings_;
  wanted.http.access_log_rate = 7;
  wanted.objectives = {queue_objective("queue")};
  auto unknown_level = wanted;
  unknown_level.log.level = "loud";
  auto small_buffer = wanted;
  small_buffer.http.buffer_bytes = wanted.http.body_limit_bytes;
  for (const auto& bad : {unknown_level, small_buffer})
    EXPECT_EQ(node_->reload(bad).error().code, errc::bad_config);
  EXPECT_EQ(calls_, lines{});
  EXPECT_TRUE(node_->objectives().empty());
  EXPECT_EQ(node_->reload(wanted)->changed.size(), 2U);
}

TEST_F(node_reload, is_rejected_after_a_stop) {
  start();
  node_->stop();
  calls_.clear();
  EXPECT_EQ(node_->reload(settings_).error().code, errc::stopping);
  EXPECT_EQ(calls_, lines{});
}

TEST_F(node_reload, replaces_the_token_file_in_use_if_it_was_deleted) {
  const temporary_folder folder;
  const auto file = settings_.http.token_file = folder / "token";
  start();
  EXPECT_EQ(node_->reload(settings_)->changed, lines{});
  EXPECT_EQ(log_->take(), lines{"info reloaded changes=0"});
  const auto old_tokens = server_config_.tokens;
  std::filesystem::remove(file);
  EXPECT_EQ(node_->reload(settings_)->changed, lines{"tokens: 1 now valid"});
  EXPECT_EQ(log_->take().at(0), "info token_created file=" + file);
  EXPECT_TRUE(server_config_.tokens != old_tokens);
  EXPECT_EQ(node_->reload(settings_)->changed, lines{});
}

TEST_F(node_reload, does_not_create_a_token_file_under_a_new_name) {
  const temporary_folder folder;
  settings_.http.token_file = folder / "token";
  start();
  settings_.http.token_file = folder / "misspelt";
  EXPECT_FALSE(node_->reload(settings_));
  EXPECT_FALSE(std::filesystem::exists(folder / "misspelt"));
}

TEST_F(node_reload, reports_a_renewed_certificate_once) {
  const temporary_folder folder;
  settings_.http.address = "0.0.0.0";
  settings_.http.token_file = folder / "token";
  settings_.http.certificate_file = folder / "certificate";
  settings_.http.key_file = folder / "key";
  const auto renew = [&] {
    const auto pair = cluster::make_authority();
    std::ofstream(folder / "certificate") << pair->certificate;
    std::ofstream(folder / "key") << pair->key;
  };
  renew();
  construct();
  EXPECT_TRUE(log_->take().at(1).starts_with("info http_listening address=0.0.0.0:4711 tls=yes "));
  renew();
  EXPECT_EQ(node_->reload(settings_)->changed, lines{"certificate: renewed"});
  EXPECT_EQ(node_->reload(settings_)->changed, lines{});
}

TEST_F(node_reload, a_token_file_that_cannot_be_replaced_is_an_error) {
  const temporary_folder folder;
  std::filesystem::create_directory(folder / "secrets");
  settings_.http.token_file = folder / "secrets/token";
  start();
  std::filesystem::remove_all(folder / "secrets");
  std::ofstream(folder / "secrets") << "no folder";
  EXPECT_FALSE(node_->reload(settings_));
  EXPECT_EQ(calls_, lines{});
}

/// A node with the objectives "a" and "b".
class node_objectives : public scripted_node {
 protected:
  node_objectives() { settings_.objectives = {queue_objective("a"), queue_objective("b")}; }

  /// Returns "name good/bad" for each objective.
  lines slices() {
    settle();
    lines out;
    for (const auto& status : node_->objectives()) {
      out.push_back(concat({status->definition.name, " ", std::to_string(status->good), "/",
                            std::to_string(status->bad)}));
    }
    return out;
  }

  result<reload_report> reload(std::vector<objective> wanted) {
    settings_.objectives = std::move(wanted);
    return node_->reload(settings_);
  }

  void start_with_handles() {
    construct({.decorate = [this](const std::string& path, caf::actor spawned) {
      actors_[path] = spawned.address();
      return spawned;
    }});
  }

  void kill(const std::string& path) {
    caf::anon_send_exit(caf::actor_cast<caf::actor>(actors_.at(path)), caf::exit_reason::kill);
    settle();
  }

 private:
  std::map<std::string, caf::actor_addr> actors_;
};

TEST_F(node_objectives, each_change_of_state_is_logged_and_only_recovery_is_no_warning) {
  settings_.objectives.pop_back();
  queue_length_ = 9;
  start();
  advance(40s);
  EXPECT_EQ(metric("troupe_objective_state{objective=\"a\"}"), "2");
  queue_length_ = 1;
  advance(3min);
  EXPECT_EQ(
      log_->take(),
      (lines{"warn objective_changed objective=a state=at_risk silent=no budget_spent=0.333333",
             "warn objective_changed objective=a state=violated silent=no budget_spent=1.333333",
             "warn objective_changed objective=a state=at_risk silent=no budget_spent=1.000000",
             "info objective_changed objective=a state=ok silent=no budget_spent=0.000000"}));
}

TEST_F(node_objectives, a_missing_metric_is_one_warning) {
  settings_.objectives[1].metric.name = "no_such_metric";
  start();
  advance(3min);
  EXPECT_EQ(log_->take(),
            lines{"warn objective_changed objective=b state=ok silent=yes budget_spent=0.000000"});
}

TEST_F(node_objectives, measuring_continues_after_a_monitor_the_sampler_or_their_supervisor_died) {
  start_with_handles();
  advance(10s);
  kill("sla/objective-a");
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 2/0", "b 2/0"}));
  kill("sla/sampler");
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 3/0", "b 3/0"}));
  EXPECT_EQ(incarnations(), (lines{"sla#1", "sla/sampler#2", "sla/objective-a#2",
                                   "sla/objective-b#1", "shop#1", "stock#1"}));
  kill("sla");
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 4/0", "b 4/0"}));
}

TEST_F(node_objectives, the_metrics_count_what_the_supervisors_did) {
  settings_.supervision.max_restarts = 1;
  start_with_handles();
  kill("sla/sampler");
  kill("sla/sampler");
  // Two deaths at the same time cause one restart of their group.
  caf::anon_send_exit(node_->parts().objectives->supervisor(), caf::exit_reason::kill);
  kill("shop");
  EXPECT_EQ(metric("troupe_actor_starts_total"), "19");  // the tree three times, and the sampler
  EXPECT_EQ(metric("troupe_actor_deaths_total"), "5");
  EXPECT_EQ(metric("troupe_actor_restarts_total"), "4") << "with the one that exceeded the limit";
  EXPECT_EQ(metric("troupe_supervisors_gave_up_total"), "1");
}

TEST_F(node_objectives, monitors_use_the_clock_of_the_simulation) {
  struct double_speed final : simulated_clock {
    time_point at(time_point time) const override { return time + time.time_since_epoch(); }
    duration common_delay(duration delay) const override { return delay / 2; }
  };
  actor_time_.clock = std::make_shared<double_speed>();
  start();
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 2/0", "b 2/0"}));
  EXPECT_EQ(node_->objectives().at(0)->samples, 41U);
}

TEST_F(node_objectives, a_reload_keeps_the_history_of_unchanged_ones_only) {
  queue_length_ = 3;
  start();
  advance(20s);
  ASSERT_TRUE(reload({queue_objective("a", 2), queue_objective("b"), queue_objective("c")}));
  advance(10s);
  EXPECT_EQ(slices(), (lines{"b 3/0", "a 0/1", "c 1/0"}));
  EXPECT_EQ(reload(settings_.objectives)->changed, lines{});
  EXPECT_EQ(slices(), (lines{"b 3/0", "a 0/1", "c 1/0"}));
}

TEST_F(node_objectives, a_removed_one_leaves_neither_an_actor_nor_a_value_that_could_alert) {
  queue_length_ = 9;
  start_with_handles();
  advance(40s);
  ASSERT_TRUE(reload({queue_objective("b")}));
  advance(10s);
  EXPECT_EQ(slices(), lines{"b 0/5"});
  EXPECT_EQ(metric("troupe_objective_state{objective=\"a\"}"), "Nan");
  kill("sla");
  EXPECT_EQ(incarnations(),
            (lines{"sla#2", "sla/sampler#2", "sla/objective-b#2", "shop#2", "stock#2"}));
  EXPECT_TRUE(reload({})) << "the new supervisor is known";
  EXPECT_EQ(slices(), lines{});
}

// The reload waits three times: for the end of "a", for that of a leftover "c", and for the start of "c".
TEST_F(node_objectives, a_second_reload_completes_one_that_ran_out_of_time_at_any_step) {
  settings_.supervision.shutdown_time = 2s;
  for (int served_waits = 0; served_waits < 3; ++served_waits) {
    SCOPED_TRACE(served_waits);
    settings_.objectives = {queue_objective("a"), queue_objective("b")};
    start();
    clock_->served_waits = served_waits;
    const auto began = now();
    const auto failed = reload({queue_objective("b"), queue_objective("c")});
    ASSERT_FALSE(failed);
    EXPECT_EQ(failed.error().text,
              "all but the objectives was reloaded: the actor does not respond; reload again");
    EXPECT_EQ(now() - began, 3s);
    clock_->served_waits = waiting_clock::all_waits;
    ASSERT_TRUE(reload(settings_.objectives));
    advance(2min);
    EXPECT_EQ(slices(), (lines{"b 6/0", "c 6/0"}));
    EXPECT_EQ(incarnations().size(), 6U);
    node_.reset();
  }
}

TEST_F(node_objectives, a_reload_after_a_failed_one_does_not_remove_one_that_never_ran) {
  start();
  clock_->served_waits = 1;
  ASSERT_FALSE(reload({queue_objective("a"), queue_objective("b"), queue_objective("c")}));
  clock_->served_waits = waiting_clock::all_waits;
  EXPECT_EQ(reload({queue_objective("a"), queue_objective("b")})->changed, lines{});
}

TEST_F(node_objectives, one_that_changed_while_its_supervisor_died_gets_its_new_definition) {
  start_with_handles();
  clock_->served_waits = 0;
  ASSERT_FALSE(reload({queue_objective("a", 2), queue_objective("b")}));
  clock_->served_waits = waiting_clock::all_waits;
  kill("sla");
  ASSERT_TRUE(reload({queue_objective("a", 2), queue_objective("b")}));
  advance(10s);
  EXPECT_EQ(node_->objectives().back()->definition, queue_objective("a", 2));
}

TEST_F(node_objectives, a_dead_node_reloads_only_if_they_stay_the_same) {
  start();
  kill_root();
  EXPECT_TRUE(reload(settings_.objectives));
  const auto failed = reload({});
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error().code, errc::unavailable);
}

TEST_F(node_objectives, a_second_reload_takes_back_one_that_ran_out_of_time_at_any_step) {
  for (int served_waits = 0; served_waits < 3; ++served_waits) {
    SCOPED_TRACE(served_waits);
    start();
    clock_->served_waits = served_waits;
    ASSERT_FALSE(reload({queue_objective("b"), queue_objective("c")}));
    clock_->served_waits = waiting_clock::all_waits;
    settle();  // The supervisor executes the request after all.
    ASSERT_TRUE(reload({queue_objective("a"), queue_objective("b")}));
    advance(2min);
    EXPECT_EQ(slices(), (lines{"b 6/0", "a 6/0"}));
    EXPECT_EQ(incarnations().size(), 6U);
    node_.reset();
  }
}

}  // namespace
}  // namespace troupe::test

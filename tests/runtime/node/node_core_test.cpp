#include "runtime/node/node_core.hpp"

#include <troupe/module/request_id_generator.hpp>

#include "tests/runtime/node/scripted_node.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using enum worker_job::action;

using node_start = scripted_node;

TEST_F(node_start, the_server_listens_before_the_actors_start) {
  construct();
  EXPECT_EQ(calls_, (lines{"shop.routes", "stock.routes", "server.start", "shop.children",
                           "stock.children"}));
  EXPECT_EQ(log_->take(log_level::debug),
            (lines{"info http_listening address=127.0.0.1:4711 tls=no token_file= "
                   "max_connections=100 max_requests=15",
                   "debug child_started path=sla incarnation=1 reason=",
                   "debug child_started path=sla/sampler incarnation=1 reason=",
                   "debug child_started path=shop incarnation=1 reason=",
                   "debug child_started path=stock incarnation=1 reason=",
                   "info node_ready name=corner"}));
  EXPECT_EQ(node_->http_port(), 4711);
  EXPECT_TRUE(node_->ready());
  EXPECT_TRUE(node_->tree().is_running());
}

TEST_F(node_start, without_http_no_server_is_started_configured_or_stopped) {
  settings_.http.enabled = false;
  settings_.http.address = "no address";
  construct();
  EXPECT_EQ(node_->http_port(), 0);
  EXPECT_TRUE(node_->reload(settings_));
  node_->stop();
  for (const auto& call : calls_)
    EXPECT_FALSE(call.starts_with("server") || call.ends_with("routes")) << call;
}

TEST_F(node_start, modules_are_stopped_if_the_server_cannot_listen) {
  server_error_ = {errc::unavailable, "the port is in use"};
  EXPECT_EQ(start_error(), "the port is in use");
  EXPECT_EQ(calls_,
            (lines{"shop.routes", "stock.routes", "server.start", "shop.prepare_stop 25000ms",
                   "stock.prepare_stop 25000ms", "shop.close 25000ms", "stock.close 25000ms",
                   "shop.save unready", "stock.save unready", "shop.release", "stock.release"}));
  EXPECT_EQ(log_->take(), (lines{"info node_stopping open_requests=0", "info node_stopped"}));
}

TEST_F(node_start, the_error_names_the_actor_that_cannot_be_spawned) {
  settings_.supervision.root_max_restarts = 2;
  stock_.fails_to_spawn = true;
  EXPECT_EQ(start_error(),
            "the node's tree did not start: gave up after 2 restarts within its period; last: "
            "stock (crashed: did not start: [only for operators] no staff)");
  EXPECT_EQ(calls_.back(), "stock.release");
}

TEST_F(node_start, the_tree_has_ten_seconds_to_start) {
  const auto began = now();
  clock_->served_waits = 0;
  shop_.on_call = [&](const std::string& call) {
    if (call != "prepare_stop") return;
    EXPECT_EQ(now() - began, 10s);
    clock_->served_waits = waiting_clock::all_waits;
  };
  EXPECT_EQ(start_error(), "the node's tree did not start: the actor does not respond");
}

TEST_F(node_start, a_module_cannot_take_a_path_of_the_node) {
  shop_.routes.push_back({.path = "/health",
                          .name = "mine",
                          .description = "Is taken.",
                          .handler = [](const http_request&, const http_responder&) {}});
  EXPECT_THROW(construct(), std::invalid_argument);
}

TEST_F(node_start, a_missing_token_file_is_created_and_a_public_port_without_tls_is_a_warning) {
  const temporary_folder folder;
  const auto file = settings_.http.token_file = folder / "token";
  settings_.http.address = "0.0.0.0";
  construct();
  EXPECT_EQ(log_->take(),
            (lines{"info token_created file=" + file,
                   "info http_listening address=0.0.0.0:4711 tls=no token_file=" + file +
                       " max_connections=100 max_requests=15",
                   "warn http_unencrypted advice=set http.certificate_file and http.key_file, or "
                   "tokens and captures cross the network readably",
                   "info node_ready name=corner"}));
}

TEST_F(node_start, the_seed_of_the_node_reaches_its_actors) {
  settings_.node.seed = 77;
  start();
  EXPECT_EQ(shop_.worker_seed, supervision::seed_for(77, "shop"));
}

TEST_F(node_start, the_server_takes_its_request_ids_from_the_boot_number) {
  start();
  request_id id;
  trace_id trace;
  server_deps_->assign_ids(id, trace);
  request_id_generator same_boot(3);
  EXPECT_EQ(id, same_boot.next());
  EXPECT_EQ(trace, same_boot.trace_of(id));
}

TEST_F(node_start, hooks_see_each_actor_and_each_event_of_the_tree) {
  lines seen;
  construct({.decorate =
                 [&](const std::string& path, caf::actor spawned) {
                   seen.push_back("decorate " + path);
                   return spawned;
                 },
             .on_lifecycle_event =
                 [&](const supervision::lifecycle_event& event) {
                   seen.push_back(concat({to_string(event.type), " ", event.path}));
                 }});
  EXPECT_EQ(seen, (lines{"decorate sla", "child_started sla", "decorate sla/sampler",
                         "child_started sla/sampler", "decorate shop", "child_started shop",
                         "decorate stock", "child_started stock"}));
  node_.reset();
}

using running_node = scripted_node;

TEST_F(running_node, is_not_ready_for_the_reason_of_the_first_module_that_has_one) {
  start();
  EXPECT_FALSE(node_->check_readiness());
  EXPECT_EQ(metric("troupe_ready"), "1");
  stock_.readiness = {errc::overloaded, "the stock is busy"};
  EXPECT_EQ(node_->check_readiness().text, "the stock is busy");
  EXPECT_EQ(metric("troupe_ready"), "0");
  shop_.readiness = {errc::unavailable, "the shop is closed"};
  EXPECT_EQ(node_->check_readiness().text, "the shop is closed");
}

TEST_F(running_node, a_crash_is_a_warning_that_names_the_request_and_restarts_later_branches) {
  start();
  send(shop_, crash, 42);
  EXPECT_EQ(log_->take(log_level::debug),
            (lines{"warn child_ended path=shop incarnation=1 reason=[only for operators] out of "
                   "tea request=42",
                   "debug child_ended path=stock incarnation=1 reason=shutdown",
                   "debug child_started path=shop incarnation=2 reason=",
                   "debug child_started path=stock incarnation=2 reason="}));
  send(stock_, crash);
  EXPECT_EQ(incarnations(), (lines{"sla#1", "sla/sampler#1", "shop#2", "stock#3"}));
}

TEST_F(running_node, metrics_that_actors_read_never_wait_for_the_tree) {
  start();
  const auto read_by_actor = [&] {
    return value_in(node_->node_metrics().text(), "troupe_actor_starts_total");
  };
  clock_->allows_waits = false;
  EXPECT_EQ(read_by_actor(), "0");
  EXPECT_EQ(metric("troupe_actor_starts_total"), "4") << "a scrape asks the tree beforehand";
  send(stock_, crash);
  advance(1s);
  EXPECT_EQ(read_by_actor(), "4");
  clock_->allows_waits = true;
  EXPECT_EQ(read_by_actor(), "5");
}

TEST_F(running_node, is_dead_once_its_root_has_given_up) {
  settings_.supervision.root_max_restarts = 1;
  start();
  send(stock_, crash);
  EXPECT_TRUE(node_->live());
  log_->take();
  send(stock_, crash);
  EXPECT_EQ(
      log_->take(log_level::error),
      (lines{"error supervisor_gave_up path=node incarnation=0 reason=gave up after 1 "
             "restarts within its period; last: stock (crashed: [only for operators] out of tea)",
             "error node_dead reason=the serving actor was stopped"}));
  EXPECT_FALSE(node_->live());
  EXPECT_FALSE(node_->ready());
  EXPECT_FALSE(node_->tree().is_running());
  EXPECT_EQ(node_->check_readiness().text, "the node's tree of actors has given up");
  EXPECT_TRUE(node_->snapshot().entries.empty());
  EXPECT_EQ(log_->take(), lines{}) << "a dead root is not asked";
}

TEST_F(running_node, a_root_that_does_not_respond_within_a_second_makes_it_unhealthy) {
  start();
  clock_->served_waits = 0;
  const auto began = now();
  const auto report = node_->health_report();
  EXPECT_EQ(now() - began, 1s);
  ASSERT_EQ(report.size(), 1U);
  EXPECT_EQ(report[0].reason, "the tree did not answer");
  EXPECT_EQ(log_->take(), lines{"warn root_did_not_answer reason=the actor does not respond"});
}

TEST_F(running_node, an_actor_that_has_ended_is_not_asked_what_it_holds) {
  settings_.supervision.backoff_base = 1s;
  start();
  const auto kept_alive = caf::actor_cast<caf::actor>(stock_.worker);
  send(stock_, crash);
  const auto held = node_->tree().held();
  ASSERT_TRUE(held);
  EXPECT_TRUE(held->contains("shop"));
  EXPECT_EQ(held->size(), 1U);
  advance(2s);
  EXPECT_TRUE(node_->tree().held()->contains("stock"));
}

using node_stop = scripted_node;

TEST_F(node_stop, takes_the_modules_and_the_server_through_its_steps_once) {
  settings_.node.drain_time = 7s;
  shop_.open_requests = 2;
  stock_.open_requests = 3;
  start();
  node_->stop();
  EXPECT_FALSE(node_->left_actors());
  EXPECT_TRUE(node_->live());
  EXPECT_FALSE(node_->tree().is_running());
  node_->stop();
  node_.reset();
  settle();
  EXPECT_EQ(calls_,
            (lines{"shop.prepare_stop 7000ms", "stock.prepare_stop 7000ms", "server.drain 7000ms",
                   "shop.close 7000ms", "stock.close 7000ms", "server.stop 2000ms",
                   "shop.save ready", "stock.save ready", "shop.release", "stock.release"}));
  EXPECT_EQ(log_->take(), (lines{"info node_stopping open_requests=5", "info node_stopped"}));
}

TEST_F(node_stop, each_step_can_use_what_the_next_one_takes_away) {
  start();
  lines seen;
  shop_.on_call = [&](const std::string& call) {
    const auto& lifecycle = node_->tree().lifecycle();
    std::string line = call + ":";
    if (lifecycle.enter()) line += " requests";
    if (lifecycle.enter_nested()) line += " nested_calls";
    if (caf::actor_cast<caf::actor>(shop_.worker)) line += " actors";
    seen.push_back(line);
    EXPECT_EQ(node_->check_readiness().code, errc::stopping);
  };
  node_->stop();
  EXPECT_EQ(seen, (lines{"prepare_stop: requests nested_calls actors", "close: nested_calls actors",
                         "save: nested_calls actors", "release:"}));
}

TEST_F(node_stop, a_module_that_throws_keeps_no_other_from_any_step) {
  start();
  shop_.on_call = [](const std::string& call) { throw std::runtime_error("no " + call); };
  node_->stop();
  EXPECT_EQ(calls_.size(), 10U);
  EXPECT_EQ(log_->take(), (lines{"info node_stopping open_requests=0",
                                 "error module_threw reason=[only for operators] no prepare_stop",
                                 "error module_threw reason=[only for operators] no close",
                                 "error module_threw reason=[only for operators] no save",
                                 "error module_threw reason=[only for operators] no release",
                                 "info node_stopped"}));
}

TEST_F(node_stop, modules_learn_that_the_node_was_dead) {
  start();
  kill_root();
  node_->stop();
  EXPECT_EQ(std::ranges::count(calls_, "shop.save unready"), 1);
  EXPECT_FALSE(node_->left_actors());
}

TEST_F(node_stop, actors_that_outlast_the_stop_time_are_named_and_killed) {
  settings_.node.stop_time = 3s;
  start();
  send(stock_, ignore_stop);
  const auto began = now();
  node_->stop();
  EXPECT_EQ(now() - began, 3s);
  EXPECT_TRUE(node_->left_actors());
  EXPECT_EQ(calls_.back(), "stock.release");
  EXPECT_EQ(log_->take(),
            (lines{"info node_stopping open_requests=0",
                   "error actors_left_behind paths=sla/sampler shop stock", "info node_stopped"}));
  settle();
  EXPECT_EQ(system().registry().running(), 0U);
}

TEST_F(node_stop, an_actor_that_outlasts_its_shutdown_time_is_not_left_behind) {
  settings_.supervision.shutdown_time = 4s;
  start();
  send(stock_, ignore_stop);
  const auto began = now();
  node_->stop();
  EXPECT_EQ(now() - began, 4s);
  EXPECT_FALSE(node_->left_actors());
}

TEST_F(node_stop, says_so_if_not_even_the_root_responds) {
  start();
  clock_->served_waits = 0;
  node_->stop();
  EXPECT_EQ(log_->take(log_level::error),
            lines{"error actors_left_behind paths=not known: the root does not answer"});
}

TEST_F(node_stop, no_metric_calls_into_a_node_that_was_destroyed) {
  start();
  const auto metrics = node_->parts().readable_metrics;
  node_->stop();
  EXPECT_TRUE(metrics->has_callback("troupe_ready"));
  node_.reset();
  EXPECT_FALSE(metrics->has_callback("troupe_ready"));
}

}  // namespace
}  // namespace troupe::test

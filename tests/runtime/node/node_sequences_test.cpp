// Reloads, stops and reports whose outcome depends on what has happened before.

#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>

#include "runtime/node/health.hpp"
#include "runtime/node/tree.hpp"
#include "tests/runtime/node/scripted_node.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

class node_sequences : public scripted_node {
 protected:
  nlohmann::json page(const std::string& path, http_fields parameters = {}) {
    const auto response = get(path, std::move(parameters));
    EXPECT_EQ(response.status, 200);
    return nlohmann::json::parse(response.body);
  }
  http_response get(const std::string& path, http_fields parameters = {}) {
    const auto exchange = std::make_shared<kept_exchange>();
    server_deps_->routes.find("GET", path)
        ->handler({.parameters = std::move(parameters)}, http_responder(exchange));
    return exchange->response;
  }

  /// Returns "name good/bad" for each objective, in the order of their names.
  lines slices() {
    settle();
    lines out;
    for (const auto& status : node_->objectives()) {
      out.push_back(concat({status->definition.name, " ", std::to_string(status->good), "/",
                            std::to_string(status->bad)}));
    }
    std::ranges::sort(out);
    return out;
  }

  void reload_objectives(std::vector<objective> wanted) {
    settings_.objectives = std::move(wanted);
    ASSERT_TRUE(node_->reload(settings_));
    settle();
  }

 private:
  struct kept_exchange final : detail::http_exchange {
    void respond(http_response sent) override { response = std::move(sent); }
    void resume(std::move_only_function<void()> work) override { work(); }
    void expire_at(time_point) override {}

    http_response response;
  };
};

TEST_F(node_sequences, all_steps_of_a_stop_share_one_drain_time) {
  settings_.node.drain_time = 7s;
  start();
  shop_.on_call = [&](const std::string& call) {
    if (call == "prepare_stop" || call == "close") scheduler().clock().current_time += 3s;
  };
  node_->stop();
  calls_.resize(6);
  EXPECT_EQ(calls_,
            (lines{"shop.prepare_stop 7000ms", "stock.prepare_stop 4000ms", "server.drain 4000ms",
                   "shop.close 4000ms", "stock.close 1000ms", "server.stop 2000ms"}));
}

TEST_F(node_sequences, a_stop_without_drain_time_of_an_overloaded_node_omits_no_step) {
  settings_.node.drain_time = 0s;
  start();
  shop_.readiness = {errc::overloaded, "the shop is busy"};
  stock_.on_call = [](const std::string&) { throw 1; };
  node_->stop();
  EXPECT_EQ(calls_,
            (lines{"shop.prepare_stop 0ms", "stock.prepare_stop 0ms", "server.drain 0ms",
                   "shop.close 0ms", "stock.close 0ms", "server.stop 2000ms", "shop.save ready",
                   "stock.save ready", "shop.release", "stock.release"}));
}

TEST_F(node_sequences, from_the_first_step_of_a_stop_the_node_is_live_unready_and_not_reloaded) {
  start();
  shop_.readiness = {errc::overloaded, "the shop is busy"};
  shop_.on_call = [&](const std::string& call) {
    if (call == "reload") return;
    EXPECT_EQ(node_->check_readiness().code, errc::stopping) << call;
    EXPECT_EQ(get("/livez").status, 200) << call;
    EXPECT_FALSE(node_->reload(settings_)) << call;
  };
  node_->stop();
}

TEST_F(node_sequences, a_start_that_fails_after_the_server_listens_stops_the_server) {
  stock_.on_call = [](const std::string& call) {
    if (call == "children") throw std::runtime_error("no plan");
  };
  EXPECT_EQ(start_error(), "no plan");
  for (const auto* call : {"server.stop 2000ms", "shop.save unready", "stock.release"})
    EXPECT_EQ(std::ranges::count(calls_, call), 1) << call;
}

TEST_F(node_sequences, an_overloaded_module_fails_readiness_only_and_only_while_it_lasts) {
  start();
  stock_.readiness = {errc::overloaded, "the stock is busy", 3s};
  EXPECT_EQ(get("/readyz").status, 503);
  EXPECT_EQ(get("/readyz").retry_after, 3s);
  EXPECT_EQ(get("/healthz").status, 200);
  EXPECT_EQ(page("/health").at("components").size(), 3U);
  EXPECT_TRUE(node_->reload(settings_));
  stock_.readiness = {};
  EXPECT_EQ(get("/readyz").status, 200);
}

TEST_F(node_sequences, bad_health_fails_no_probe_and_the_worst_component_gives_the_status) {
  settings_.objectives = {queue_objective("queue")};
  queue_length_ = 9;
  shop_.components = {{"till", health::degraded, "it is slow"}};
  start();
  advance(1min);
  EXPECT_EQ(page("/health").at("status"), "unhealthy");
  EXPECT_EQ(get("/readyz").status, 200);
  EXPECT_EQ(get("/livez").status, 200);
}

TEST_F(node_sequences, deep_needs_no_value_and_finds_what_a_restarted_actor_holds) {
  start();
  send(stock_, worker_job::action::hold);
  send(shop_, worker_job::action::crash);
  EXPECT_EQ(page("/health", {{"deep", ""}}).at("at_rest"), true);
  send(stock_, worker_job::action::hold);
  EXPECT_EQ(page("/health", {{"deep", ""}}).at("at_rest"), false);
  EXPECT_EQ(page("/health").at("status"), "healthy") << "a restart that is over is no problem";
}

TEST_F(node_sequences, actors_are_asked_what_they_hold_even_if_a_hook_replaces_their_handles) {
  construct({.decorate = [this](const std::string& path, caf::actor spawned) {
    if (path != "stock") return spawned;
    return system().spawn([spawned](caf::event_based_actor* self) -> caf::behavior {
      self->link_to(spawned);
      return {[](int) {}};
    });
  }});
  send(stock_, worker_job::action::hold);
  EXPECT_EQ(page("/health", {{"deep", "true"}}).at("held").size(), 1U);
}

TEST_F(node_sequences, a_node_without_http_still_reloads_its_modules_and_objectives) {
  settings_.http.enabled = false;
  start();
  settings_.http.enabled = true;
  reload_objectives({queue_objective("a")});
  EXPECT_EQ(calls_, (lines{"shop.reload corner 20", "stock.reload corner 20"}));
  advance(10s);
  EXPECT_EQ(slices(), lines{"a 1/0"});
}

TEST_F(node_sequences, a_reload_that_fails_at_the_objectives_is_a_failure_and_keeps_the_rest) {
  start();
  const auto original = settings_;
  settings_.http.access_log_rate = 7;
  settings_.objectives = {queue_objective("a")};
  clock_->served_waits = 0;
  ASSERT_FALSE(node_->reload(settings_));
  clock_->served_waits = waiting_clock::all_waits;
  EXPECT_EQ(calls_, (lines{"server.configure", "shop.reload corner 7", "stock.reload corner 7"}));
  EXPECT_EQ(metric("troupe_last_reload_successful"), "0");
  EXPECT_EQ(node_->reload(original)->changed, lines{"http.access_log_rate: 7 -> 20"});
  EXPECT_EQ(server_config_.settings.access_log_rate, 20U);
}

TEST_F(node_sequences, a_reload_that_only_needs_a_restart_is_a_success_that_changes_nothing) {
  start();
  settings_.http.address = "0.0.0.0";
  settings_.node.drain_time = 9s;
  settings_.node.name = "market";
  ASSERT_TRUE(node_->reload(settings_));
  EXPECT_EQ(server_config_.settings.address, "127.0.0.1");
  EXPECT_EQ(metric("troupe_last_reload_successful"), "1");
  EXPECT_EQ(page("/health").at("node"), "corner");
  node_->stop();
  EXPECT_EQ(std::ranges::count(calls_, "server.drain 25000ms"), 1);
}

TEST_F(node_sequences, after_a_change_of_the_token_file_only_the_new_one_is_replaced) {
  const temporary_folder folder;
  const auto first = settings_.http.token_file = folder / "first";
  start();
  const auto second = settings_.http.token_file = folder / "second";
  ASSERT_TRUE(http::create_token_file(second));
  ASSERT_TRUE(node_->reload(settings_));
  std::filesystem::remove(first);
  std::filesystem::remove(second);
  EXPECT_TRUE(node_->reload(settings_));
  EXPECT_TRUE(std::filesystem::exists(second));
  settings_.http.token_file = first;
  EXPECT_FALSE(node_->reload(settings_));
}

TEST_F(node_sequences, a_token_whose_role_alone_has_changed_reaches_the_server_and_the_report) {
  const temporary_folder folder;
  const auto file = settings_.http.token_file = folder / "token";
  start();
  for (const auto* role : {"admin", "viewer"}) {
    std::ofstream(http::hashes_file_of(file)) << role << " " << http::sha256_hex("key") << " anna";
    EXPECT_EQ(node_->reload(settings_)->changed, lines{"tokens: 2 now valid"});
    EXPECT_EQ(to_string(server_config_.tokens.find("Bearer key")->role), role);
  }
  std::filesystem::remove(http::hashes_file_of(file));
  EXPECT_EQ(node_->reload(settings_)->changed, lines{"tokens: 1 now valid"});
}

TEST_F(node_sequences, only_an_address_beyond_loopback_is_warned_of_as_unencrypted) {
  const temporary_folder folder;
  settings_.http.token_file = folder / "token";
  for (const auto& [address, warnings] : {std::pair{"::1", 0U}, std::pair{"127.0.0.2", 0U},
                                          std::pair{"::", 1U}, std::pair{"10.0.0.1", 1U}}) {
    settings_.http.address = address;
    construct();
    EXPECT_EQ(log_->take(log_level::warn).size(), warnings) << address;
    node_.reset();
  }
}

TEST_F(node_sequences, objectives_keep_their_history_in_another_order_and_lose_it_when_removed) {
  const auto first = queue_objective("a");
  const auto second = queue_objective("a2");
  settings_.objectives = {first, second};
  start();
  advance(20s);
  reload_objectives({second, first});
  EXPECT_EQ(slices(), (lines{"a 2/0", "a2 2/0"}));
  reload_objectives({second});
  reload_objectives({first, second});
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 1/0", "a2 3/0"}));
  EXPECT_EQ(metric("troupe_objective_state{objective=\"a\"}"), "0");
}

TEST_F(node_sequences, a_change_of_any_part_of_an_objective_begins_it_anew) {
  auto wanted = queue_objective("a");
  settings_.objectives = {wanted};
  start();
  advance(10s);
  for (auto part : {&objective::threshold, &objective::target, &objective::page_factor,
                    &objective::ticket_factor}) {
    wanted.*part += 0.125;
    reload_objectives({wanted});
    advance(10s);
    EXPECT_EQ(slices(), lines{"a 1/0"});
    EXPECT_EQ(node_->objectives().at(0)->definition, wanted);
  }
}

TEST_F(node_sequences, objectives_of_a_reload_survive_the_restart_of_their_supervisor) {
  settings_.objectives = {queue_objective("a")};
  queue_length_ = 3;
  start();
  reload_objectives({queue_objective("a", 2), queue_objective("b")});
  advance(10s);
  caf::anon_send_exit(node_->parts().objectives->supervisor(), caf::exit_reason::kill);
  settle();
  advance(10s);
  EXPECT_EQ(slices(), (lines{"a 0/2", "b 2/0"}));
}

TEST_F(node_sequences, an_objective_without_its_metric_is_listed_and_can_be_removed) {
  settings_.objectives = {queue_objective("a")};
  settings_.objectives[0].metric.name = "no_such_metric";
  start();
  advance(3min);
  EXPECT_EQ(page("/v1/sla").at("objectives").size(), 1U);
  EXPECT_EQ(page("/health").at("status"), "degraded");
  reload_objectives({});
  advance(1min);
  EXPECT_EQ(page("/health").at("status"), "healthy");
}

TEST_F(node_sequences, an_objective_that_is_changed_before_its_first_slice_runs_once) {
  start();
  reload_objectives({queue_objective("a")});
  reload_objectives({queue_objective("a", -1)});
  advance(10s);
  EXPECT_EQ(slices(), lines{"a 0/1"});
}

TEST_F(node_sequences, the_root_has_the_objectives_first_and_then_all_branches_in_their_order) {
  start();
  const auto child = [&](const char* id) {
    return leaf_child(node_->parts(), id, [](spawn_context&) { return caf::actor{}; });
  };
  const auto plan = detail::make_tree(
      node_->parts(), {{.monitors = {child("m")}, .branches = {child("z"), child("a")}},
                       {.monitors = {}, .branches = {}},
                       {.monitors = {child("n")}, .branches = {child("k")}}});
  lines ids;
  for (const auto& branch : plan.children) ids.push_back(branch.spec.id);
  EXPECT_EQ(ids, (lines{"sla", "z", "a", "k"}));
}

tree_entry entry_at(const std::string& path, bool running, const std::string& reason = {}) {
  tree_entry out;
  out.path = path;
  out.running = running;
  out.last_reason = reason;
  return out;
}

TEST(node_health, an_actor_is_down_whatever_its_kind_depth_and_past_are_unless_it_ended_normally) {
  for (const auto* reason : {"", "shutdown", "killed", "crashed: normal", "normal: not quite"}) {
    for (const auto* path : {"a/b", "a/b/c/d"}) {
      for (const bool is_supervisor : {false, true}) {
        auto down = entry_at(path, false, reason);
        down.supervisor = is_supervisor;
        down.restarts = is_supervisor ? 3 : 0;
        const tree_snapshot tree{{entry_at("a", true), entry_at("a/once", false, "normal"), down,
                                  entry_at("a/z", true), entry_at("b", false, "normal")}};
        const auto report = detail::evaluate_health(tree, true);
        ASSERT_EQ(report.size(), 2U);
        EXPECT_EQ(report[0].state, health::degraded) << path << " " << reason;
        EXPECT_EQ(report[1].state, health::healthy);
      }
    }
  }
}

TEST(node_health, all_objectives_and_breakers_are_reported_whatever_the_state_of_the_tree_is) {
  objective_status violated;
  violated.state = objective_state::violated;
  violated.silent = true;
  std::vector<breaker_report> breakers{{"closed", {}}, {"forced", {}}, {"open", {}}};
  breakers[1].status.view.state = breaker_state::forced_closed;
  breakers[2].status.view.state = breaker_state::open;
  breakers[1].status.connected = breakers[2].status.connected = false;
  for (const auto& [ready, live] : {std::pair{true, true}, {false, true}, {false, false}}) {
    const auto report =
        detail::evaluate_node({.tree = {{entry_at("a", true)}},
                               .ready = ready,
                               .live = live,
                               .objectives = {std::make_shared<objective_status>(violated),
                                              std::make_shared<objective_status>()},
                               .breakers = breakers});
    ASSERT_EQ(report.size(), 5U);
    EXPECT_EQ(report[1].state, health::unhealthy);
    EXPECT_EQ(report[2].state, health::healthy);
    EXPECT_EQ(report[3].reason, "its dependency is not connected");
    EXPECT_EQ(report[4].reason, "it is open");
    EXPECT_EQ(report[4].state, health::degraded);
    EXPECT_EQ(detail::overall(report), health::unhealthy);
  }
}

}  // namespace
}  // namespace troupe::test

#include <troupe/module.hpp>
#include <troupe/simulation.hpp>
#include <troupe/store.hpp>

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/contains.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

struct till_settings {
  int price = 2;
};

/// Sells items for the price of its settings, and writes each start into its table.
class till final : public node_module {
 public:
  explicit till(const module_context& node)
      : price(node.settings<till_settings>().price), store_(node.find<durable_store>()) {}

  void add_services(group& services) override {
    const auto stored = store_.query("INSERT INTO starts VALUES ($1)", {std::int64_t{price}});
    if (!stored) throw std::runtime_error(stored.error().text);
    sales_ = services.add_function("sales", [this](const int& items, call_context& context) {
      context.simulated_cost(1ms * items);
      ++sold;
      return price * items;
    });
  }
  void reload(const options& settings) override { price = settings.of<till_settings>().price; }
  std::vector<http_route> routes() override {
    const auto sell = [this](const http_request& request, const http_responder& respond) {
      const auto total = sales().call(std::stoi(std::string(*request.parameter("it ms"))), 1min);
      respond(total ? http_response{.body = std::to_string(*total)}
                    : error_response(total.error()));
    };
    return {{.path = "/sell",
             .name = "sell",
             .description = "Waits for the service, on the thread of the node.",
             .executor = http_executor::status,
             .handler = sell}};
  }

  [[nodiscard]] service<int, int> sales() const { return sales_.value(); }
  [[nodiscard]] store::sql_rows starts() const { return *store_.query("SELECT * FROM starts"); }

  int price;
  int sold = 0;

 private:
  durable_store store_;
  std::optional<service<int, int>> sales_;
};

std::vector<module_definition> till_modules() {
  return {
      store_module(),
      define_module<till>("till")
          .settings(
              {keys::number("till.price", &till_settings::price, 1, 9, "of an item").reloadable()})
          .tables({"starts"}, {{"CREATE TABLE starts (price BIGINT)"}})};
}

options with_price(int price) {
  options out;
  out.of<till_settings>().price = price;
  return out;
}

http_request sale_of(int items) {
  return {.path = "/sell", .parameters = {{"it ms", std::to_string(items)}}};
}

class a_simulated_module : public testing::Test {
 protected:
  a_simulated_module() { world.node("shop", till_modules()); }

  [[nodiscard]] till& module() { return world.find_module<till>("shop"); }
  void expect_pass(duration time) {
    const auto report = world.run(time);
    EXPECT_TRUE(report.passed()) << report;
  }

  simulation world;
};

TEST_F(a_simulated_module, serves_its_routes_and_those_of_the_node_with_their_roles) {
  const auto response = world.request("shop", sale_of(3));
  ASSERT_TRUE(response) << response.error().text;
  EXPECT_EQ(response->body, "6");
  EXPECT_EQ(response->content_type, "application/json");
  EXPECT_TRUE(contains(world.request("shop", {.path = "/v1/tree"})->body, "services/sales"));
  EXPECT_EQ(world.request("shop", {.path = "/nothing"})->status, 404);
  auto of_viewer = sale_of(3);
  of_viewer.headers = {{"Authorization", "Bearer viewer"}};
  EXPECT_EQ(world.request("shop", of_viewer)->status, 403);
}

TEST_F(a_simulated_module, is_new_after_a_crash_and_keeps_its_rows_and_its_accepted_settings) {
  const auto sales = world.find_service<till>("shop", &till::sales);
  world.inject("node_crash", "from: 2s, down: 1s");
  std::vector<std::string> seen;
  const auto look = [&] {
    const auto total = sales.call(1, 1s);
    seen.push_back(total ? std::to_string(*total) : std::string(to_string(total.error().code)));
  };
  world.at(1s, [&] {
    look();
    EXPECT_TRUE(world.reload("shop", with_price(5)));
    EXPECT_EQ(world.reload("shop", with_price(10)).error().code, errc::bad_config);
    look();
  });
  world.at(2500ms, [&] {
    look();
    EXPECT_EQ(world.reload("shop", with_price(7)).error().code, errc::unavailable);
    EXPECT_EQ(world.request("shop", sale_of(1)).error().code, errc::unavailable);
  });
  world.at(3500ms, look);
  expect_pass(4s);
  EXPECT_EQ(seen, (std::vector<std::string>{"2", "5", "unavailable", "5"}));
  EXPECT_EQ(module().sold, 1);
  EXPECT_EQ(module().starts(), (store::sql_rows{{"2"}, {"5"}}));
}

TEST_F(a_simulated_module, ends_each_open_http_request_once_when_its_node_crashes) {
  world.inject("node_crash", "from: 1s");
  std::vector<errc> outcomes;
  world.at(900ms, [&] {
    world.request("shop", sale_of(500), [&](const result<http_response>& response) {
      outcomes.push_back(response ? errc::none : response.error().code);
    });
    EXPECT_EQ(world.request("shop", sale_of(500)).error().code, errc::unavailable);
  });
  expect_pass(2s);
  EXPECT_EQ(outcomes, std::vector{errc::unavailable});
}

TEST_F(a_simulated_module, answers_an_open_request_when_its_node_stops_in_an_orderly_way) {
  const auto sales = world.find_service<till>("shop", &till::sales);
  world.inject("crash", "how: stopping, from: 1s, target: '*/sla/*'");
  std::optional<result<int>> total;
  world.at(900ms, [&] { sales.call(500, 1s, [&](const result<int>& value) { total = value; }); });
  expect_pass(2s);
  ASSERT_TRUE(total && *total);
  EXPECT_EQ(**total, 1000);
  EXPECT_EQ(module().starts().size(), 2U);
}

TEST_F(a_simulated_module, starts_again_with_what_the_program_has_added_and_not_removed) {
  auto inner = world.node("shop").add_group("inner");
  const auto echo = [](const int& value) { return value; };
  const auto kept = inner.add_function("kept", echo);
  const auto gone = inner.add_function("gone", echo);
  inner.remove("gone");
  int runs = 0;
  inner.every(1s, "task", [&runs] { ++runs; });
  world.inject("node_crash", "from: 500ms, down: 1s");
  world.at(1s, [&] { EXPECT_THROW(inner.add_function("late", echo), std::runtime_error); });
  world.require("the members are as before",
                [&] { return runs == 2 && kept.call(1, 1s) && !gone.call(1, 1s); });
  expect_pass(4s);
}

TEST_F(a_simulated_module, fails_the_run_if_its_node_cannot_start_again) {
  bool is_broken = false;
  const auto echo = [](const int& value) { return value; };
  world.node("shop").add_workers("fragile", [&is_broken, echo](worker_context&) {
    if (is_broken) throw std::runtime_error("no licence");
    return echo;
  });
  is_broken = true;
  world.inject("node_crash");
  const auto report = world.run(1s);
  ASSERT_EQ(report.violations.size(), 1U) << report;
  EXPECT_TRUE(contains(report.violations[0], "'shop' does not start again")) << report;
}

TEST_F(a_simulated_module, explains_a_wrong_name_a_missing_need_and_a_wait_in_a_handler) {
  EXPECT_THROW(world.node("shop", till_modules()), std::logic_error);
  EXPECT_THROW(static_cast<void>(world.find_module<till>("shoe")), std::invalid_argument);
  try {
    world.node("stall", {till_modules().back()});
    ADD_FAILURE() << "it started without a store";
  } catch (const std::runtime_error& problem) {
    EXPECT_TRUE(contains(problem.what(), "'stall' did not start")) << problem.what();
    EXPECT_TRUE(contains(problem.what(), "store")) << problem.what();
  }
  const auto waits = world.node("shop").add_function(
      "waits", [&](const int&) { return world.request("shop", sale_of(1)).error().code; });
  EXPECT_EQ(*waits.call(1, 1s), errc::bad_input);
  expect_pass(1s);
}

TEST(a_simulated_node, touches_no_file_of_its_settings_and_its_handles_outlive_it) {
  const test::temporary_folder folder;
  simulation_options production;
  production.settings.store.file = folder / "store.sqlite";
  production.settings.http.token_file = folder / "token";
  production.settings.http.address = "0.0.0.0";
  std::optional<simulation> world(production);
  world->node("shop", till_modules());
  const auto sales = world->find_service<till>("shop", &till::sales);
  EXPECT_EQ(world->request("shop", sale_of(1))->status, 200);
  world.reset();
  EXPECT_EQ(sales.call(1, 1s).error().code, errc::unavailable);
  EXPECT_FALSE(std::filesystem::exists(folder / "store.sqlite"));
  EXPECT_FALSE(std::filesystem::exists(folder / "token"));
}

TEST(a_simulated_node, gives_the_same_run_for_the_same_seed_with_requests_reloads_and_crashes) {
  const auto hash_of = [](std::uint64_t seed) {
    simulation world({.seed = seed});
    world.node("shop", till_modules());
    world.load(world.find_service<till>("shop", &till::sales),
               {.request = [](rng& random) { return random.between(1, 9); }});
    world.inject("node_crash", "every: 700ms, down: 100ms");
    world.inject("crash", "share: 2%, target: '*/workers/*'");
    for (int step = 1; step < 9; ++step) {
      world.at(250ms * step, [&world, step] {
        world.request("shop", sale_of(step), [](const auto&) {});
        static_cast<void>(world.reload("shop", with_price(step)));
      });
    }
    const auto report = world.run(3s);
    EXPECT_TRUE(report.passed()) << report;
    return report.hash;
  };
  const auto first = hash_of(1);
  for (int run = 0; run < 5; ++run) EXPECT_EQ(hash_of(1), first);
  EXPECT_NE(hash_of(2), first);
}

/// Its rule and its drill hold only for the price 3.
workload_definition till_workload() {
  const auto install = [](simulation& world, const workload_plan& plan) {
    for (const auto& node : plan.nodes) {
      world.load(world.find_service<till>(node, &till::sales),
                 {.rate = plan.rate / static_cast<double>(plan.nodes.size()),
                  .deadline = plan.deadline,
                  .request = [](rng&) { return 1; },
                  .on_response =
                      [&world](const int&, const result<int>& total) {
                        if (total && *total != 3) world.violate("an item costs 3");
                      }});
    }
  };
  const auto sell = [](simulation& world, const std::string& node) {
    if (world.request(node, sale_of(2))->body != "6") throw std::runtime_error("two cost 6");
  };
  return {
      .name = "till", .modules = till_modules(), .install = install, .drills = {{"sell", sell}}};
}

class chaos_main_with_workloads : public testing::Test {
 protected:
  int run(std::vector<const char*> arguments) {
    arguments.insert(arguments.begin(), "till-chaos");
    testing::internal::CaptureStdout();
    testing::internal::CaptureStderr();
    const int status = chaos_main(static_cast<int>(arguments.size()), arguments.data(), workloads);
    output = testing::internal::GetCapturedStdout() + testing::internal::GetCapturedStderr();
    return status;
  }
  int simulate(const std::string& text) {
    const std::string file = folder_ / "x.yaml";
    std::ofstream(file) << text;
    return run({"simulate", file.c_str()});
  }

  const std::string calm = "load: {rate: 20/s}\ntime: {before: 2s, during: 1s, after: 2s}\n";
  std::vector<workload_definition> workloads{
      till_workload(), {.name = "idle", .install = [](simulation&, const workload_plan&) {}}};
  std::string output;

 private:
  test::temporary_folder folder_;
};

TEST_F(chaos_main_with_workloads, plays_the_nodes_settings_rules_and_drills_of_a_scenario) {
  EXPECT_EQ(simulate(calm + "nodes: 2\nconfig: {till.price: 3}\ndrills: [sell]\n"), 0) << output;
  EXPECT_EQ(simulate(calm + "drills: [sell]\n"), 1);
  EXPECT_TRUE(contains(output, "rules_hold: an item costs 3")) << output;
  EXPECT_TRUE(contains(output, "drill_sell: n1: two cost 6")) << output;
  EXPECT_EQ(simulate(calm + "config: {till.price: 3}\nfaults: [{fault: corruption}]\n"), 3)
      << output;
  EXPECT_EQ(simulate(calm + "workload: idle\n"), 1);
  EXPECT_TRUE(contains(output, "the workload sends requests")) << output;
}

TEST_F(chaos_main_with_workloads, prints_a_failure_of_the_swarm_as_a_scenario_that_fails_again) {
  ASSERT_EQ(run({"swarm", "--seeds", "1"}), 1) << output;
  EXPECT_EQ(simulate(output.substr(output.find("name: swarm-1"))), 1) << output;
  EXPECT_TRUE(contains(output, "an item costs 3")) << output;
}

TEST_F(chaos_main_with_workloads, rejects_an_unknown_workload_and_two_of_one_name) {
  EXPECT_EQ(simulate("workload: discovery\n"), 2);
  EXPECT_TRUE(contains(output, "x.yaml:1: workload: 'discovery' is none of till, idle")) << output;
  EXPECT_EQ(run({"swarm", "--workload", "tills"}), 2);
  EXPECT_TRUE(contains(output, "there is no workload 'tills'; there are till, idle")) << output;
  workloads.push_back(till_workload());
  EXPECT_EQ(run({"explain", "workloads"}), 2);
  EXPECT_TRUE(contains(output, "two workloads named 'till'")) << output;
}

}  // namespace
}  // namespace troupe

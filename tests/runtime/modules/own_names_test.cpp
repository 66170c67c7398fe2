// Built-in names yield to those of the program. The module "later" stands for what a future release adds.

#include <gtest/gtest.h>

#include <troupe/load_options.hpp>
#include <troupe/module.hpp>
#include <troupe/on_demand.hpp>
#include <troupe/support/http_get.hpp>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "runtime/cli/command_line.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"
#include "runtime/telemetry/metric_reader.hpp"
#include "tests/support/bare_function.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"

namespace troupe::own_names_tests {
namespace {

using namespace std::chrono_literals;

struct script {
  std::vector<http_route> routes = {};
  std::function<void(group&, metric_registry&)> start = {};
};

class scripted : public node_module {
 public:
  scripted(const module_context& node, script steps)
      : metrics_(node.parts.node_metrics), steps_(std::move(steps)) {}
  std::vector<http_route> routes() override { return steps_.routes; }
  void add_services(group& services) override {
    if (steps_.start) steps_.start(services, *metrics_);
  }

 private:
  std::shared_ptr<metric_registry> metrics_;
  script steps_;
};

module_builder<scripted> own(const script& steps = {}) {
  return define_module<scripted>("own", steps);
}
module_builder<scripted> later(const script& steps = {}) {
  return define_module<scripted>("later", steps).built_in();
}

options quiet() {
  options settings;
  settings.log.level = "off";
  settings.http.enabled = true;
  settings.http.port = 0;
  return settings;
}

http_route route(const std::string& path, const std::string& body) {
  return {.path = path,
          .name = "test",
          .description = "",
          .access = http_access::anybody,
          .handler = [body](const http_request&, const http_responder& respond) {
            respond({.body = body});
          }};
}

std::string body_of(const node& running, const std::string& path) {
  const auto response =
      http::http_get("http://127.0.0.1:" + std::to_string(running.http_port()) + path, "");
  return response ? *response : response.error().text;
}

/// The parameter says whether the program's module comes first.
class a_new_name : public testing::TestWithParam<bool> {
 protected:
  static std::vector<module_definition> both(const module_definition& of_program,
                                             const module_definition& built_in) {
    return GetParam() ? std::vector{of_program, built_in} : std::vector{built_in, of_program};
  }
};
INSTANTIATE_TEST_SUITE_P(in_either_order, a_new_name, testing::Bool());

TEST_P(a_new_name, of_a_route_yields_to_the_same_path_and_to_a_pattern) {
  const node running(
      quiet(),
      both(own({{route("/a", "own"), route("/b/{id}", "own")}}),
           later({{route("/a", "later"), route("/b/all", "later"), route("/c", "later")}})));
  EXPECT_EQ(body_of(running, "/a"), "own");
  EXPECT_EQ(body_of(running, "/b/all"), "own");
  EXPECT_EQ(body_of(running, "/c"), "later");
}

TEST(a_served_model, keeps_its_route_beside_a_later_pattern_of_the_program) {
  node running(quiet(), {later({{route("/v1/services/model", "model")}})});
  running.add_route(route("/v1/services/{name}", "fallback"));
  EXPECT_EQ(body_of(running, "/v1/services/model"), "model");
  EXPECT_EQ(body_of(running, "/v1/services/other"), "fallback");
}

TEST(a_route_of_the_program, replaces_a_new_one_of_the_running_node_once_and_no_reserved_one) {
  node running(quiet());
  const std::string caller = body_of(running, "/v1/caller");
  EXPECT_TRUE(contains(caller, "projects"));
  running.add_route(route("/v1/caller", "own"));
  EXPECT_THROW(running.add_route(route("/v1/caller", "again")), std::invalid_argument);
  EXPECT_THROW(running.add_route(route("/v1/tree", "own")), std::invalid_argument);
  running.add_route(route("/{a}/{b}", "pattern"));
  EXPECT_EQ(body_of(running, "/v1/caller"), "own");
  EXPECT_EQ(body_of(running, "/page/caller"), caller);
  EXPECT_NE(body_of(running, "/v1/tree"), "pattern");
}

TEST_P(a_new_name, of_a_tab_or_a_file_of_the_page_yields) {
  const node running(quiet(),
                     both(own().tab({"past", "Own", {{"past.html", "own"}, {"caller.js", "own"}}}),
                          later().tab({"past", "Later", {{"past.html", "later"}}})));
  EXPECT_EQ(body_of(running, "/page/past.html"), "own");
  EXPECT_EQ(body_of(running, "/page/caller.js"), "own");
  EXPECT_TRUE(contains(body_of(running, "/page/main.js"), "'./troupe-caller.js'"));
  EXPECT_TRUE(contains(body_of(running, "/page/troupe-caller.js"), "refreshCaller"));
}

TEST_P(a_new_name, of_a_metric_yields_whatever_its_type) {
  const auto of_program = [](group&, metric_registry& metrics) {
    metrics.gauge("troupe_a", "own").Set(1);
    metrics.counter("troupe_b", "own").Increment(2);
    metrics.observable_gauge("troupe_c", "own", [] { return 3; });
    metrics.latency("troupe_d", "own").Observe(4);
  };
  const auto built_in = [](group&, metric_registry& metrics) {
    for (const char* name : {"troupe_a", "troupe_b", "troupe_c", "troupe_d"})
      metrics.counter(name, "of a later release").Increment(10);
  };
  const node running(quiet(), both(own({.start = of_program}), later({.start = built_in})));
  const std::string text = running.metrics_text();
  for (const char* line : {"troupe_a 1\n", "troupe_b 2\n", "troupe_c 3\n", "troupe_d_sum 4\n"})
    EXPECT_TRUE(contains(text, line));
  EXPECT_FALSE(contains(text, "of a later release"));
}

TEST(an_objective, reads_the_metric_of_the_program_once_that_has_replaced_the_built_in_one) {
  const auto all = std::make_shared<telemetry::metrics>();
  telemetry::metric_reader reader(all);
  objective watched;
  watched.metric.name = "troupe_a";
  watched.kind = metric_kind::gauge;
  all->gauge("troupe_a", "").Set(1);
  EXPECT_EQ(reader.read(watched).value().value, 1);
  telemetry::metrics_for_program(all)->gauge("troupe_a", "").Set(2);
  EXPECT_EQ(reader.read(watched).value().value, 2);
}

struct own_settings {
  std::string color = "red";
  std::int32_t writes = 7;
  std::string folders = "mine";
};
struct later_settings {
  bool color = false;
};

TEST_P(a_new_name, of_a_key_yields_and_so_does_its_line_in_the_shipped_file) {
  config_request request;
  request.folder = source_path("config");
  request.modules = both(
      own().settings({keys::text("shop.color", &own_settings::color, "own"),
                      keys::number("http.writes_need_operator", &own_settings::writes, 0, 9, "own"),
                      keys::text("rollouts.code_folders", &own_settings::folders, "own")}),
      later().settings({keys::flag("shop.color", &later_settings::color, "later")}));
  request.overrides = {{"shop.color", "true"}};
  const result<loaded_options> loaded = load_options(request);
  ASSERT_TRUE(loaded) << loaded.error().text;
  EXPECT_EQ(loaded->values.of<own_settings>().color, "true");
  EXPECT_EQ(loaded->values.of<own_settings>().writes, 7);
  EXPECT_EQ(loaded->values.of<own_settings>().folders, "mine");
  EXPECT_FALSE(loaded->values.of<later_settings>().color);
  options settings = quiet();
  EXPECT_NO_THROW(node(settings, request.modules));
  settings.of<own_settings>().writes = 10;
  EXPECT_THROW(node(settings, request.modules), std::runtime_error);
}

TEST_P(a_new_name, of_a_command_yields_with_its_subcommands) {
  const auto add_built_in = [](cli::command_table& table) {
    table.family("hunt", "", "", "", {})(
        "hosts", "", "", {}, [](cli::invocation&, cli::console&) { return cli::exit_code::done; });
  };
  const auto hunt = [](command_call& call) {
    call.out() << "own";
    return error{};
  };
  program shop{.name = "shop",
               .description = "",
               .modules = {{later(), add_built_in},
                           own().command({.name = "hunt", .description = "", .run = hunt})}};
  if (GetParam()) std::ranges::reverse(shop.modules);
  std::ostringstream out;
  cli::console io{.out = out, .err = out};
  EXPECT_EQ(cli::run(shop, {"hunt"}, io), cli::exit_code::done);
  EXPECT_EQ(out.str(), "own");
  EXPECT_EQ(cli::run(shop, {"hunt", "hosts"}, io), cli::exit_code::usage);
}

TEST_P(a_new_name, of_an_alert_yields_even_to_one_that_yields_itself) {
  for (const bool yields : {false, true}) {
    const auto modules = both(own().alert({"flood", "own", {{"event", "a"}}, yields}),
                              later().alert({"flood", "later", {{"health", "b"}}}));
    const auto rules = alerts::rules_in({}, declarations_of(modules));
    ASSERT_TRUE(rules) << rules.error().text;
    ASSERT_EQ(rules->size(), 1U);
    EXPECT_EQ(rules->front().summary, "own");
  }
}

using numbers = service<int, int>;

/// Adds members of each kind, whose services respond with `response`.
script members(std::vector<numbers>& added, int response) {
  return {.start = [&added, response](group& services, metric_registry&) {
    const auto respond = [response](const int&) { return response; };
    services.every(1h, "task", [] {});
    added = {services.add_function("routed", respond),
             add_bare_function(services, "direct", respond),
             services.add_group("group").add_function("inner", respond),
             add_on_demand(services, "lazy", respond)};
  }};
}

TEST_P(a_new_name, of_a_service_yields_and_both_services_respond) {
  std::vector<numbers> of_program;
  std::vector<numbers> built_in;
  node running(quiet(), both(own(members(of_program, 1)), later(members(built_in, 2))));
  const auto expect_responses = [](const std::vector<numbers>& services, int expected) {
    for (const numbers& each : services) {
      // A service that has just been renamed may still be in its restart.
      const auto deadline = std::chrono::steady_clock::now() + 1min;
      result<int> response = each.call(0, 1min);
      while (!response && std::chrono::steady_clock::now() < deadline)
        response = each.call(0, 1min);
      ASSERT_TRUE(response) << response.error().text;
      EXPECT_EQ(*response, expected);
    }
  };
  expect_responses(built_in, 2);
  expect_responses(of_program, 1);
  for (const std::string name : {"task", "routed", "direct", "group", "lazy"}) {
    EXPECT_TRUE(contains(body_of(running, "/v1/tree"), name + "-troupe"));
    EXPECT_THROW(running.add_group(name), std::invalid_argument);
    running.remove(name);
  }
  expect_responses(built_in, 2);
}

TEST(each_module_of_the_runtime, is_marked_as_built_in) {
  for (const auto& file : std::filesystem::recursive_directory_iterator(source_path("runtime"))) {
    if (file.path().extension() != ".cpp") continue;
    std::ifstream source(file.path());
    for (std::string statement; std::getline(source, statement, ';');) {
      // The module "program" of a simulated cluster runs the program's own code.
      if (!contains(statement, "define_module<") || contains(statement, "(\"program\"")) continue;
      EXPECT_TRUE(contains(statement, ".built_in()")) << file.path();
    }
  }
}

}  // namespace
}  // namespace troupe::own_names_tests

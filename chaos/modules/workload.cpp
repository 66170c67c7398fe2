#include "chaos/modules/workload.hpp"

#include <fmt/core.h>

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/modules/office.hpp"
#include "chaos/modules/office_day.hpp"
#include "runtime/main/troupe_program.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

void expect_text(scenario_clients& clients, const std::string& node, const http_request& sent,
                 std::string_view text, const char* rule) {
  const std::string body = body_of(clients, node, sent);
  if (body.find(text) == std::string::npos)
    clients.violate(concat({rule, ": ", body.substr(0, 300)}));
}

void drill_finished(scenario_clients& clients, const std::string& node) {
  expect_text(clients, node, {.method = "POST", .path = "/v1/office/price"}, "3",
              "the good version serves");
  const json state = json::parse(body_of(clients, node, {.path = "/v1/office"}));
  if (state.at("active") != "3.0") clients.violate("the good version is promoted");
  if (state.at("findings").contains("192.0.2.1")) clients.violate("the erasure ends");
  if (state.at("recent_runs") == 0) clients.violate("the job runs");
  const std::string course = alert_courses(clients, node)["rollback"];
  if (!course.starts_with(" firing sent"))
    clients.violate(concat({"a rollback notifies:", course}));
}

void drill_quiet(scenario_clients& clients, const std::string& node) {
  for (const auto& [rule, course] : alert_courses(clients, node)) {
    if (rule != "outage" && rule != "rollback")
      clients.violate(concat({"no alert fires without a cause: ", rule}));
  }
}

void drill_watching(scenario_clients& clients, const std::string& node) {
  const std::string trace(32, 'a');
  static_cast<void>(clients.request(
      node, {.method = "POST",
             .path = "/v1/office/price",
             .headers = {{"traceparent", concat({"00-", trace, "-bbbbbbbbbbbbbbbb-01"})}}}));
  clients.wait(2s);
  expect_text(clients, node, {.path = "/v1/traces/show", .parameters = {{"id", trace}}}, "pricing",
              "a call is found by its trace");
  if (json::parse(body_of(clients, node, {.path = "/v1/anomalies"})).at("series") == 0)
    clients.violate("series are watched for anomalies");
}

void drill_traffic(scenario_clients& clients, const std::string& node) {
  std::string flows = "ts\tid.orig_h\tid.orig_p\tid.resp_h\tid.resp_p\tproto\tconn_state\n";
  for (int port = 100; port < 200; ++port)
    flows += fmt::format("1700000{0}\t203.0.113.6\t41{0}\t10.0.0.9\t{0}\ttcp\tREJ\n", port);
  expect_text(clients, node,
              {.method = "POST",
               .path = "/v1/detect",
               .headers = {{"Content-Type", "application/octet-stream"}},
               .body = "#fields\t" + flows},
              "203.0.113.6", "a scan is detected");
  expect_text(
      clients, node,
      {.method = "POST",
       .path = "/v1/discover",
       .parameters = {{"assess", "true"}, {"deadline_ms", "10000"}},
       .headers = {{"Content-Type", "application/json"}},
       .body = R"({"messages": [{"hex": "010203"}, {"hex": "010304"}, {"hex": "010405"}]})"},
      R"("assessment")", "traffic is assessed");
}

}  // namespace

workload_ptr modules_workload() {
  std::vector<module_definition> modules{office_module()};
  for (const program_module& module : app::troupe_program().modules)
    modules.push_back(module.definition);
  workload days = *make_workload(
      {.name = "modules",
       .about =
           "A cluster with all modules: canaries, a model, findings, a job, an outage, an erasure.",
       .modules = std::move(modules),
       .clients = add_office_days,
       .client_drills = {{"finished", drill_finished},
                         {"quiet", drill_quiet},
                         {"traffic", drill_traffic},
                         {"watching", drill_watching}},
       // With these, the work of a day fits into 75 seconds.
       .config = {{"learning.enabled", "true"},
                  {"alerts.interval", "2s"},
                  {"alerts.group_wait", "0s"},
                  {"alerts.group_interval", "0s"},
                  {"alerts.node_timeout", "10s"},
                  {"alerts.channels.journal.type", "log"},
                  {"jobs.lease_time", "5s"},
                  {"privacy.wait", "3s"}}});
  // Random faults may delay the day for any time, so the drills do not hold for them.
  days.draw_scenario = [fill_in = days.draw_scenario](scenario& drawn, std::uint64_t seed) {
    fill_in(drawn, seed);
    drawn.before = 4s + std::chrono::seconds(seed % 10);
    drawn.steady.good = 0.7;  // The bad canary fails calls.
    drawn.drills.clear();
  };
  return std::make_shared<const workload>(std::move(days));
}

}  // namespace troupe::chaos

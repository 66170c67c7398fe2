#include "chaos/modules/workload.hpp"

#include <troupe/learning.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/store.hpp>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

#include "chaos/engine/runner/simulate.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/modules/office.hpp"
#include "runtime/app/troupe_program.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

constexpr const char* erased_address = "192.0.2.7";

std::int64_t count_rows(troupe::simulation& world, const std::string& node, const char* rows) {
  const auto counts = world.find_module<durable_store>(node).select<std::int64_t>(
      concat({"SELECT count(*) FROM ", rows}));
  if (!counts) throw std::runtime_error(counts.error().text);
  return counts->at(0);
}

/// The people around the cluster. Once a second they turn to the next node, and repeat what was not confirmed.
class office_day {
 public:
  office_day(troupe::simulation& world, std::vector<std::string> nodes)
      : world_(world), nodes_(std::move(nodes)) {}

  void act(std::size_t second) {
    const std::string& node = nodes_[second % nodes_.size()];
    visit(node, second <= 9 ? erased_address : fmt::format("198.51.100.{}", second));
    if (second >= 12 && open_visits_ == 0 && !is_erasing_ && !is_erased_) erase(node);
    if (second >= 5 && !untried_versions_.empty()) start_canary(node, *untried_versions_.begin());
  }

  void check() const {
    const auto findings = world_.find_module<learning_handle>(nodes_[0]).queue("default", 1000);
    if (!findings)
      return world_.violate(concat({"the findings can be read: ", findings.error().text}));
    std::map<std::string, std::int64_t> stored;
    for (const listed_finding& found : *findings)
      stored[found.content.source] += found.content.count;
    for (const std::string& address : acknowledged_) {
      if (address != erased_address && stored[address] != 1)
        world_.violate("what was acknowledged is stored once");
    }
    for (const std::string& node : nodes_) {
      if (is_erased_ && (stored.contains(erased_address) ||
                         world_.find_module<office>(node).remembers(erased_address)))
        world_.violate("what was erased stays erased");
      const result<rollout_status> status =
          world_.find_module<rollouts_handle>(node).status("pricing");
      if (!status || status->active == "2.0" || status->previous == "2.0")
        world_.violate("a bad version is never promoted");
    }
    if (count_rows(
            world_, nodes_[0],
            "(SELECT 1 FROM office_runs GROUP BY scheduled_ms, attempt HAVING count(*) > 1)") > 0)
      world_.violate("an attempt of a job has one owner");
  }

 private:
  static bool is_confirmed(const result<http_response>& response) {
    return response && response->status == 200;
  }

  void visit(const std::string& node, const std::string& address) {
    const int delays_erasure = address == erased_address ? 1 : 0;
    open_visits_ += delays_erasure;
    world_.request(node,
                   {.method = "POST", .path = "/v1/visit", .parameters = {{"address", address}}},
                   [=, this](const result<http_response>& response) {
                     open_visits_ -= delays_erasure;
                     if (is_confirmed(response)) acknowledged_.insert(address);
                   });
  }

  void erase(const std::string& node) {
    is_erasing_ = true;
    world_.request(node,
                   {.method = "POST",
                    .path = "/v1/privacy/erase",
                    .headers = {{"Content-Type", "text/plain"}},
                    .body = erased_address},
                   [this](const result<http_response>& response) {
                     is_erasing_ = false;
                     is_erased_ = is_confirmed(response) &&
                                  nlohmann::json::parse(response->body).at("problems").empty();
                   });
  }

  // The second canary is rejected while the first one runs.
  void start_canary(const std::string& node, const std::string& version) {
    const http_fields parameters{{"service", "pricing"},
                                 {"version", version},
                                 {"steps", "25:3s,50:3s,100"},
                                 {"criteria", "errors=10%,latency=report"}};
    world_.request(node, {.method = "POST", .path = "/v1/rollouts/start", .parameters = parameters},
                   [this, version](const result<http_response>& response) {
                     if (is_confirmed(response)) untried_versions_.erase(version);
                   });
  }

  troupe::simulation& world_;
  const std::vector<std::string> nodes_;
  std::set<std::string> acknowledged_;
  std::set<std::string> untried_versions_{"2.0", "3.0"};
  int open_visits_ = 0;  // of the address that is to be erased
  bool is_erasing_ = false;
  bool is_erased_ = false;
};

void install_day(troupe::simulation& world, const workload_plan& plan) {
  const auto day = std::make_shared<office_day>(world, plan.nodes);
  for (std::size_t second = 1; second < 250; ++second)
    world.at(std::chrono::seconds(second), [day, second] { day->act(second); });
  for (const std::string& node : plan.nodes) {
    world.load(world.find_service<office>(node, &office::pricing),
               {.rate = plan.rate / static_cast<double>(plan.nodes.size()),
                .deadline = plan.deadline,
                .request = [](rng& random) { return random.between(1, 1'000'000); }});
  }
  world.require("the day is checked", [day] {
    day->check();
    return true;
  });
}

/// Such as " firing sent resolved sent", by rule.
std::map<std::string, std::string> alert_courses(troupe::simulation& world,
                                                 const std::string& node) {
  const auto response =
      world.request(node, {.path = "/v1/alerts/history", .parameters = {{"limit", "10000"}}});
  if (!response) throw std::runtime_error(response.error().text);
  const nlohmann::json history = nlohmann::json::parse(response->body);
  std::map<std::string, std::string> courses;
  for (const nlohmann::json& event : history.at("events"))
    courses[event.value("rule", "")].append(" ").append(event.value("event", ""));
  return courses;
}

void drill_finished(troupe::simulation& world, const std::string& node) {
  const result<rollout_status> status = world.find_module<rollouts_handle>(node).status("pricing");
  if (!status || status->active != "3.0")
    world.violate(concat({"the good version is promoted: ", status ? status->reason : ""}));
  if (count_rows(world, node, "troupe_audit WHERE action = 'privacy erased'") == 0)
    world.violate("the erasure ends");
  if (count_rows(world, node, "office_runs WHERE scheduled_ms > troupe_now() - 10000") == 0)
    world.violate("the job runs");
  std::map<std::string, std::string> courses = alert_courses(world, node);
  if (courses["outage"] != " firing sent resolved sent")
    world.violate(concat({"an outage notifies once, and its end too:", courses["outage"]}));
  if (!courses["rollback"].starts_with(" firing sent"))
    world.violate(concat({"a rollback notifies:", courses["rollback"]}));
}

void drill_quiet(troupe::simulation& world, const std::string& node) {
  for (const auto& [rule, course] : alert_courses(world, node)) {
    if (rule != "outage" && rule != "rollback")
      world.violate(concat({"no alert fires without a cause: ", rule}));
  }
}

// With these, the day fits into 75 seconds. A scenario may override them.
void shorten_times(scenario& played) {
  played.overrides.insert(played.overrides.begin(), {{"learning.enabled", "true"},
                                                     {"alerts.interval", "2s"},
                                                     {"alerts.group_wait", "0s"},
                                                     {"alerts.group_interval", "0s"},
                                                     {"alerts.node_timeout", "10s"},
                                                     {"alerts.channels.journal.type", "log"},
                                                     {"jobs.lease_time", "5s"},
                                                     {"privacy.wait", "3s"}});
}

}  // namespace

workload_ptr modules_workload() {
  std::vector<module_definition> modules{office_module()};
  for (const program_module& module : app::troupe_program().modules)
    modules.push_back(module.definition);
  workload day = *make_workload(
      {.name = "modules",
       .about =
           "A cluster with all modules: two canaries, findings, a job, an outage and an erasure.",
       .modules = std::move(modules),
       .install = install_day,
       .drills = {{"finished", drill_finished}, {"quiet", drill_quiet}}});
  day.simulate = [play = day.simulate](scenario played, const run_options& run) {
    shorten_times(played);
    return play(played, run);
  };
  // Random faults may delay the day for any time, so the drills do not hold for them.
  day.draw_scenario = [fill_in = day.draw_scenario](scenario& drawn, std::uint64_t seed) {
    fill_in(drawn, seed);
    drawn.before = 4s + std::chrono::seconds(seed % 10);
    drawn.steady.good = 0.7;  // The bad canary fails calls.
    drawn.drills.clear();
  };
  return std::make_shared<const workload>(std::move(day));
}

}  // namespace troupe::chaos

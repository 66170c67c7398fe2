#include <algorithm>
#include <cmath>
#include <limits>
#include <set>
#include <span>

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

using event_kind = event_record::event_kind;

/// The events of the node since its last start.
std::vector<event_record> own_events(const node_session& node) {
  const auto& observed = node.node().observed();
  std::vector<event_record> out;
  for (const auto& event : std::span(node.world().history().events).subspan(observed.first_event)) {
    const bool is_current = event.node_start == 0 || event.node_start == observed.start_number;
    if (event.node == node.number() && is_current) out.push_back(event);
  }
  return out;
}

template <class Condition>
double count_events(const std::vector<event_record>& events, Condition condition) {
  return static_cast<double>(std::ranges::count_if(events, condition));
}

double count_events(const std::vector<event_record>& events, event_kind kind) {
  return count_events(events, [kind](const event_record& event) { return event.kind == kind; });
}

/// Whether this actor, or a supervisor above it, has ended or was hit by a fault.
bool was_disturbed(const std::vector<event_record>& events, std::string_view path) {
  return std::ranges::any_of(events, [&](const event_record& event) {
    const bool is_harm = event.kind == event_kind::ended || event.kind == event_kind::fault ||
                         event.kind == event_kind::start_failed;
    return is_harm && (path.starts_with(event.path) || event.path.starts_with(path));
  });
}

void inspect_health(const node_session& node) {
  node.expect_equal(node.call("GET /health/live").status, 200, "the status of liveness");
  node.expect_equal(node.call("GET /health/ready").status, 200, "the status of readiness");
  const auto components = node.health();
  for (const auto* name : {"sla", "compute", "gateway", "load", "models", "deadlines"})
    node.expect(components.contains(name), concat({"/health has the component ", name}));
  for (const auto& [name, status] : components) {
    // These remember the faults for minutes or hours. The breaker of the store closes with its next calls.
    const bool remembers = name.starts_with("objective ") || name == "deadlines" ||
                           name == "warming" || name == "breaker/store";
    if (!remembers) node.expect_equal(status, "healthy", "the health of " + name);
  }
  const auto deep = node.page("GET /health?deep=true");
  node.expect(deep.at("at_rest") == true && deep.at("open_requests") == 0,
              "/health?deep finds the node at rest: " + deep.at("held").dump());
}

void inspect_tree(const node_session& node, const std::vector<event_record>& events,
                  const metrics_page& metrics) {
  std::map<std::string, double> incarnations;
  for (const auto& event : events) {
    if (event.kind == event_kind::started)
      incarnations[event.path] = static_cast<double>(event.incarnation);
  }
  const auto tree = node.page("GET /v1/tree");
  double workers = 0;
  for (const auto& entry : tree.at("entries")) {
    const std::string path = entry.at("path");
    node.expect(entry.at("running") == true, path + " runs");
    node.expect_equal(entry.at("incarnation").get<double>(), incarnations[path],
                      "the incarnation of " + path);
    node.expect_equal(entry.at("restarts").get<double>(), incarnations[path] - 1,
                      "the number of restarts of " + path);
    node.expect_equal(entry.at("mailbox_length").get<double>(), 0,
                      "the length of the mailbox of " + path);
    node.expect(incarnations[path] > 1 || entry.at("last_reason") == "",
                path + " has no reason for an end that it never had");
    incarnations.erase(path);
    workers +=
        kind_of(path) == actor_kind::worker || kind_of(path) == actor_kind::coordinator ? 1 : 0;
  }
  // A reload may have removed objectives.
  std::erase_if(incarnations,
                [](const auto& left) { return left.first.starts_with("sla/objective-"); });
  node.expect(incarnations.empty(), "/v1/tree shows each actor that was started");
  const auto& settings = node.settings;
  node.expect_equal(
      workers,
      static_cast<double>(settings.discovery.coordinators +
                          all_stages.size() * (settings.compute.workers_per_stage + 1)),
      "the number of workers in the tree");
  node.expect_equal(metrics.sum("troupe_router_workers"), workers, "troupe_router_workers");
}

void inspect_supervision(const node_session& node, const std::vector<event_record>& events,
                         const metrics_page& metrics) {
  const auto failed_starts = count_events(events, event_kind::start_failed);
  const auto crashes = count_events(
      events, [](const auto& event) { return event.kind == event_kind::ended && !event.orderly; });
  const auto gave_up = count_events(events, event_kind::gave_up);
  auto warnings = node.node().observed().warnings;
  node.expect(warnings["child_ended"] >= crashes, "each crash is in the log");
  node.expect(warnings["supervisor_gave_up"] >= gave_up,
              "each supervisor that gave up is in the log");
  node.expect_equal(warnings["breaker_changed"], count_events(events, event_kind::breaker),
                    "the number of changes of breakers in the log");
  node.expect_equal(warnings["request_poisoned"],
                    metrics.sum("troupe_router_jobs_total", "poisoned"),
                    "the number of poisoned requests in the log");
  node.expect_equal(metrics.sum("troupe_actor_starts_total"),
                    count_events(events, event_kind::started) + failed_starts,
                    "troupe_actor_starts_total");
  node.expect_equal(metrics.sum("troupe_supervisors_gave_up_total"), gave_up,
                    "troupe_supervisors_gave_up_total");
  // A child that crashes after it was asked to stop is no death.
  const auto deaths = metrics.sum("troupe_actor_deaths_total");
  const auto restarts = metrics.sum("troupe_actor_restarts_total");
  node.expect(restarts <= deaths && deaths <= crashes + failed_starts + gave_up,
              "no more deaths and restarts are counted than there were");
  const bool had_orderly_ends = count_events(events, event_kind::ended) > crashes;
  if (had_orderly_ends || gave_up > 0) return;
  // Of siblings that are killed together, the first one may get the others asked to stop.
  std::set<std::pair<time_point, std::string>> crashes_by_parent;
  for (const auto& event : events) {
    if (event.kind == event_kind::ended)
      crashes_by_parent.emplace(event.time, event.path.substr(0, event.path.rfind('/') + 1));
  }
  node.expect(deaths >= static_cast<double>(crashes_by_parent.size()) + failed_starts,
              "troupe_actor_deaths_total counts each death");
}

void inspect_gauges(const node_session& node, const metrics_page& metrics) {
  for (const auto* name :
       {"troupe_router_waiting", "troupe_router_in_flight", "troupe_requests_open",
        "troupe_breaker_state", "troupe_cache_waiting"}) {
    const std::string_view text = name;
    if ((text.starts_with("troupe_cache") && !node.settings.cache.enabled) ||
        (text.starts_with("troupe_breaker") && !node.settings.breaker.enabled))
      continue;
    node.expect_equal(metrics.sum(name), 0, name);
  }
  node.expect_equal(metrics.sum("troupe_ready"), 1, "troupe_ready");
  node.expect_equal(metrics.sum("troupe_last_reload_successful"), 1,
                    "troupe_last_reload_successful");
  node.expect_equal(metrics.sum("troupe_http_connections"), 1,
                    "the number of connections, with that of this scrape,");
  node.expect_equal(metrics.sum("troupe_http_max_connections"), node.settings.http.max_connections,
                    "troupe_http_max_connections");
  node.expect(metrics.sum("troupe_http_buffered_bytes") == 0,
              "no bytes of HTTP are left in memory");
  if (!node.settings.cache.enabled) return;
  const auto bytes = metrics.sum("troupe_cache_bytes");
  node.expect(bytes <= static_cast<double>(node.settings.cache.bytes), "the cache keeps its size");
  node.expect((bytes == 0) == (metrics.sum("troupe_cache_entries") == 0),
              "the cache has bytes exactly if it has entries");
  if (node.settings.cache.tier != "memory")
    node.expect_equal(metrics.sum("troupe_store_connected"), 1, "troupe_store_connected");
}

void inspect_stages(const node_session& node, const std::vector<event_record>& events,
                    const metrics_page& metrics) {
  for (const auto stage : all_stages) {
    const std::string name(to_string(stage));
    if (!was_disturbed(events, "compute")) {
      node.expect_equal(metrics.sum("troupe_stage_seconds_count", name),
                        static_cast<double>(node.stage(stage).executions),
                        "the count of troupe_stage_seconds for " + name);
    }
    if (!node.settings.breaker.enabled) continue;
    const auto changes = count_events(events, [&](const auto& event) {
      return event.kind == event_kind::breaker && event.path.ends_with(name);
    });
    node.expect_equal(metrics.sum("troupe_breaker_changes_total", name), changes,
                      "the number of changes of the breaker " + name);
  }
  node.expect(
      metrics.sum("troupe_router_hedges_won_total") <= metrics.sum("troupe_router_hedges_total"),
      "only hedges that were sent have won");
  node.expect(
      metrics.sum("troupe_router_retries_total") + metrics.sum("troupe_router_not_retried_total") <=
          metrics.sum("troupe_router_crashes_total"),
      "only jobs that crashed are retried or not retried");
  node.expect(
      metrics.sum("troupe_router_retries_total") <= metrics.sum("troupe_router_reissued_total"),
      "each retry is counted as sent again");
  if (was_disturbed(events, "compute") || was_disturbed(events, "gateway")) return;
  for (const auto* name : {"troupe_router_crashes_total", "troupe_router_reissued_total"})
    node.expect_equal(metrics.sum(name), 0, name);
}

void inspect_objectives(const node_session& node, const std::vector<event_record>& events,
                        const metrics_page& metrics) {
  const auto document = node.page("GET /v1/sla");
  auto components = node.health();
  node.expect_equal(static_cast<double>(document.at("objectives").size()),
                    static_cast<double>(node.settings.objectives.size()),
                    "the number of objectives");
  node.expect(
      (components["deadlines"] == "healthy") == (metrics.sum("troupe_sla_objective_met") == 1),
      "/health and /metrics agree about deadlines");
  node.expect((components["deadlines"] == "healthy") ==
                  (metrics.sum("troupe_sla_in_time_share") >= node.settings.sla.objective),
              "deadlines are healthy exactly if enough answers were in time");
  node.expect_equal(
      metrics.sum("troupe_sla_burn_rate"),
      (1 - metrics.sum("troupe_sla_in_time_share")) / (1 - node.settings.sla.objective),
      "troupe_sla_burn_rate");
  for (const auto& status : document.at("objectives")) {
    const std::string name = status.at("name");
    const std::string state = status.at("state");
    const auto label = concat({"objective=\"", name, "\""});
    node.expect_equal(metrics.sum("troupe_objective_state", label),
                      state == "ok"        ? 0
                      : state == "at_risk" ? 1
                                           : 2,
                      "the metric for the state of " + name);
    node.expect_equal(metrics.sum("troupe_objective_budget_spent", label),
                      status.at("budget_spent").get<double>(),
                      "the metric for the budget of " + name);
    node.expect_equal(metrics.sum("troupe_objective_compliance", label),
                      status.at("compliance").get<double>(),
                      "the metric for the compliance of " + name);
    const auto* expected = state == "violated"                                 ? "unhealthy"
                           : state == "at_risk" || status.at("silent") == true ? "degraded"
                                                                               : "healthy";
    node.expect_equal(components["objective " + name], expected,
                      "the health of the objective " + name);
    if (name != "answered_in_time" || was_disturbed(events, "sla")) continue;
    node.expect_equal(status.at("good").get<double>(),
                      metrics.sum("troupe_sla_answers_total", "yes"),
                      "the number of good events of " + name);
    node.expect_equal(status.at("bad").get<double>(),
                      metrics.sum("troupe_sla_answers_total", "\"no\""),
                      "the number of bad events of " + name);
  }
}

}  // namespace

void inspect(node_session& node) {
  const auto events = own_events(node);
  const auto served = node.node().port().count();
  node.expect(served.held.slots == 0 && served.held.body_bytes == 0,
              "no HTTP request holds a slot or memory at rest");
  const auto metrics = node.metrics();
  for (const auto& [status, count] : served.responses) {
    const auto label = concat({"status=\"", std::to_string(status), "\""});
    const auto counted = metrics.sum("troupe_http_requests_total", label);
    // A request whose connection breaks is counted as cancelled, and gets no response.
    node.expect(counted >= count && counted <= count + (status == 499 ? served.broken : 0),
                "troupe_http_requests_total counts the responses with " + label);
  }
  inspect_health(node);
  inspect_tree(node, events, metrics);
  inspect_supervision(node, events, metrics);
  inspect_gauges(node, metrics);
  inspect_stages(node, events, metrics);
  inspect_objectives(node, events, metrics);
}

}  // namespace troupe::chaos

#include "runtime/node/health.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace troupe {

std::string_view to_string(health state) noexcept {
  switch (state) {
    case health::healthy: return "healthy";
    case health::degraded: return "degraded";
    case health::unhealthy: return "unhealthy";
  }
  return "unknown";
}

namespace detail {

namespace {

std::string_view component_of(std::string_view path) { return path.substr(0, path.find('/')); }

constexpr std::string_view objective_prefix = "objective ";

double score_of(const component_health& component,
                const std::vector<objective_status_ptr>& objectives) {
  if (component.state == health::unhealthy) return 0;
  const double base = component.state == health::healthy ? 1 : 0.5;
  if (!component.name.starts_with(objective_prefix)) return base;
  const std::string_view name = std::string_view(component.name).substr(objective_prefix.size());
  for (const auto& status : objectives) {
    if (status->definition.name == name && status->budget_spent > 0)
      return base * (1 - std::min(status->budget_spent, 1.0) / 2);
  }
  return base;
}

}  // namespace

std::vector<component_health> evaluate_health(const tree_snapshot& tree, bool ready) {
  if (!ready) return {{"node", health::unhealthy, "the node is starting or stopping"}};
  std::vector<component_health> out;
  for (const auto& entry : tree.entries) {
    if (entry.path.empty()) continue;
    const auto name = component_of(entry.path);
    if (entry.path == name) out.push_back({entry.path, health::healthy, {}});
    const bool is_over = entry.last_reason == "normal";  // it ended and is not restarted
    if (entry.running || is_over || out.empty() || out.back().name != name) continue;
    auto& component = out.back();
    const auto state = entry.path == name ? health::unhealthy : health::degraded;
    if (state <= component.state) continue;
    component.state = state;
    component.reason = entry.path + " is down";
    if (!entry.last_reason.empty()) component.reason += ": " + entry.last_reason;
  }
  if (out.empty()) out.push_back({"node", health::unhealthy, "the tree did not answer"});
  return out;
}

component_health evaluate_objective(const objective_status& status) {
  component_health out{std::string(objective_prefix), health::healthy, {}};
  out.name += status.definition.name;
  if (status.state == objective_state::violated) {
    out.state = health::unhealthy;
    out.reason = "the error budget is exhausted";
  } else if (status.state == objective_state::at_risk) {
    out.state = health::degraded;
    out.reason = status.pages || status.tickets ? "the error budget burns too fast"
                                                : "the error budget is likely to be exhausted";
  } else if (status.silent) {
    out.state = health::degraded;
    out.reason = "its metric does not come";
  }
  if (!out.reason.empty()) out.reason.append(": ").append(describe(status.definition));
  return out;
}

std::optional<component_health> evaluate_breaker(const breaker_report& breaker) {
  const auto state = breaker.status.view.state;
  const bool closed = state == breaker_state::closed || state == breaker_state::forced_closed;
  if (closed && breaker.status.connected) return std::nullopt;
  component_health out{"breaker/", health::degraded, {}};
  out.name += breaker.dependency;
  out.reason = closed ? "its dependency is not connected" : "it is ";
  if (!closed) out.reason += to_string(state);
  return out;
}

component_health evaluate_hung_threads(std::uint32_t count, bool is_live) {
  return {"threads", is_live ? health::degraded : health::unhealthy,
          std::to_string(count) + " threads of workers hang; see worker_hangs in the log"};
}

std::vector<component_health> evaluate_node(const node_condition& condition) {
  auto report = evaluate_health(condition.tree, condition.ready);
  if (!condition.live) report = {{"node", health::unhealthy, "its tree of actors has given up"}};
  for (const auto& objective : condition.objectives) {
    report.push_back(evaluate_objective(*objective));
  }
  for (const auto& breaker : condition.breakers) {
    if (auto component = evaluate_breaker(breaker)) report.push_back(*std::move(component));
  }
  return report;
}

health overall(const std::vector<component_health>& components) noexcept {
  auto worst = health::healthy;
  for (const auto& component : components) worst = std::max(worst, component.state);
  return worst;
}

// The mean alone would let many healthy components hide one that is down.
health_scores score_health(const std::vector<component_health>& components,
                           const std::vector<objective_status_ptr>& objectives) {
  health_scores out;
  if (components.empty()) return out;
  double sum = 0;
  for (const auto& component : components)
    sum += out.components.emplace_back(score_of(component, objectives));
  out.node = (std::ranges::min(out.components) + sum / static_cast<double>(components.size())) / 2;
  return out;
}

}  // namespace detail

}  // namespace troupe

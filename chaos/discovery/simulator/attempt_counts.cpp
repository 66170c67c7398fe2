#include "chaos/discovery/simulator/attempt_counts.hpp"

#include <algorithm>
#include <map>
#include <string>

namespace troupe::chaos {

namespace {

/// The jobs that one router has sent.
struct attempt_counts {
  double first = 0;
  double retries = 0;
  double hedges = 0;
};

std::map<std::string, attempt_counts> attempts_by_router(const telemetry::metrics& metrics) {
  std::map<std::string, attempt_counts> out;
  const auto add_up = [&](const char* name, double attempt_counts::*count) {
    metrics.visit_samples(name, [&](const auto& labels, double value) {
      using label = prometheus::ClientMetric::Label;
      // Jobs that were rejected were never attempted.
      if (std::ranges::any_of(labels, [](const label& each) {
            return each.value == "refused" || each.value == "quarantined";
          }))
        return;
      const auto router = std::ranges::find(labels, "router", &label::name);
      out[router == labels.end() ? std::string{} : router->value].*count += value;
    });
  };
  add_up("troupe_router_jobs_total", &attempt_counts::first);
  add_up("troupe_router_retries_total", &attempt_counts::retries);
  add_up("troupe_router_hedges_total", &attempt_counts::hedges);
  return out;
}

}  // namespace

double attempts_beyond_budget(const telemetry::metrics& metrics, const retry_section& budget,
                              duration elapsed) {
  const auto seconds = std::chrono::duration<double>(elapsed).count();
  double max_excess = 0;
  for (const auto& [router, attempts] : attempts_by_router(metrics)) {
    const auto allowed =
        std::max(budget.share * attempts.first, budget.reserve * (seconds / 10 + 1));
    max_excess = std::max({max_excess, attempts.retries + attempts.hedges - allowed,
                           attempts.hedges - budget.hedge_share * attempts.first});
  }
  return max_excess;
}

void add_answers(const telemetry::metrics& metrics, std::map<std::string, double>& counts) {
  for (const auto& family : metrics.collect()) {
    for (const auto& metric : family.metric) {
      const auto has = [&](std::string_view name, std::string_view value) {
        return std::ranges::any_of(metric.label, [&](const auto& label) {
          return label.name == name && label.value == value;
        });
      };
      const auto add = [&](const char* name) { counts[name] += metric.counter.value; };
      if (family.name == "troupe_sla_answers_total")
        add(has("in_time", "yes") ? "in time" : "missed");
      if (family.name != "troupe_requests_total") continue;
      if (has("outcome", "rate_limited")) add("failed");
      for (const auto* outcome : {"whole", "partial", "cached", "failed"}) {
        if (has("outcome", outcome)) add(outcome);
      }
    }
  }
}

}  // namespace troupe::chaos

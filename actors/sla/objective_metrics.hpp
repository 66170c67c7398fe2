#pragma once

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/registry.h>

#include <limits>
#include <string>

#include <troupe/objective_status.hpp>

namespace troupe::sla {

/// The metrics of one objective.
class objective_metrics {
 public:
  objective_metrics(prometheus::Registry& registry, const std::string& objective)
      : state_(gauge(registry, "troupe_objective_state",
                     "How the objective stands: 0 ok, 1 at risk, 2 violated",
                     {{"objective", objective}})),
        compliance_(gauge(registry, "troupe_objective_compliance",
                          "Share of good events or slices in the window, 0 to 1",
                          {{"objective", objective}})),
        budget_spent_(gauge(registry, "troupe_objective_budget_spent",
                            "Share of the error budget that is spent, 1 and more: exhausted",
                            {{"objective", objective}})),
        page_long_(burn_rate_gauge(registry, objective, "page_long")),
        page_short_(burn_rate_gauge(registry, objective, "page_short")),
        ticket_long_(burn_rate_gauge(registry, objective, "ticket_long")),
        ticket_short_(burn_rate_gauge(registry, objective, "ticket_short")),
        probability_(gauge(registry, "troupe_objective_exhaustion_probability",
                           "Probability of exhausting the budget in one window",
                           {{"objective", objective}})),
        p10_(exhaustion_gauge(registry, objective, "0.1")),
        p50_(exhaustion_gauge(registry, objective, "0.5")),
        p90_(exhaustion_gauge(registry, objective, "0.9")),
        violations_(counter(registry, "troupe_objective_violations_total",
                            "Times that the error budget became exhausted",
                            {{"objective", objective}})),
        used_(sample_counter(registry, objective, "used")),
        missing_(sample_counter(registry, objective, "missing")),
        unusable_(sample_counter(registry, objective, "unusable")) {}

  void update(const objective_status& status) {
    state_.Set(static_cast<double>(status.state));
    compliance_.Set(status.compliance());
    budget_spent_.Set(status.budget_spent);
    page_long_.Set(status.page_long);
    page_short_.Set(status.page_short);
    ticket_long_.Set(status.ticket_long);
    ticket_short_.Set(status.ticket_short);
    probability_.Set(status.exhaustion_probability);
    p10_.Set(seconds(status.exhausted_p10));
    p50_.Set(seconds(status.exhausted_p50));
    p90_.Set(seconds(status.exhausted_p90));
    raise_to(violations_, status.violations_total);
    raise_to(used_, status.samples);
    raise_to(missing_, status.missing);
    raise_to(unusable_, status.unusable);
  }

  /// The objective is no longer watched. Its series stay, because readers may refer to them, but
  /// they have no value that could raise an alert.
  void clear() {
    for (auto* series : {&state_, &compliance_, &budget_spent_, &page_long_, &page_short_,
                         &ticket_long_, &ticket_short_, &probability_, &p10_, &p50_, &p90_}) {
      series->Set(std::numeric_limits<double>::quiet_NaN());
    }
  }

 private:
  /// A counter that continues where an earlier objective of the same name has left it.
  struct continued_counter {
    explicit continued_counter(prometheus::Counter& existing)
        : series(existing), start(existing.Value()) {}
    prometheus::Counter& series;
    double start;
  };

  static double seconds(const std::optional<duration>& time_left) {
    if (!time_left) return std::numeric_limits<double>::infinity();
    return std::chrono::duration<double>(*time_left).count();
  }
  static void raise_to(const continued_counter& counter, std::uint64_t total) {
    const auto increase = counter.start + static_cast<double>(total) - counter.series.Value();
    if (increase > 0) counter.series.Increment(increase);
  }
  static prometheus::Gauge& gauge(prometheus::Registry& registry, const char* name,
                                  const char* help, const prometheus::Labels& labels) {
    return prometheus::BuildGauge().Name(name).Help(help).Register(registry).Add(labels);
  }
  static prometheus::Counter& counter(prometheus::Registry& registry, const char* name,
                                      const char* help, const prometheus::Labels& labels) {
    return prometheus::BuildCounter().Name(name).Help(help).Register(registry).Add(labels);
  }
  static prometheus::Gauge& burn_rate_gauge(prometheus::Registry& registry,
                                            const std::string& objective, const char* window) {
    return gauge(registry, "troupe_objective_burn_rate",
                 "How fast the error budget is used up, 1 lasts exactly the window",
                 {{"objective", objective}, {"window", window}});
  }
  static prometheus::Gauge& exhaustion_gauge(prometheus::Registry& registry,
                                             const std::string& objective, const char* quantile) {
    return gauge(registry, "troupe_objective_exhaustion_seconds",
                 "When the error budget is exhausted, if it is within one window",
                 {{"objective", objective}, {"forecast_quantile", quantile}});
  }
  static prometheus::Counter& sample_counter(prometheus::Registry& registry,
                                             const std::string& objective, const char* outcome) {
    return counter(registry, "troupe_objective_samples_total",
                   "Samples of the objective's metric, by result",
                   {{"objective", objective}, {"outcome", outcome}});
  }

  prometheus::Gauge& state_;
  prometheus::Gauge& compliance_;
  prometheus::Gauge& budget_spent_;
  prometheus::Gauge& page_long_;
  prometheus::Gauge& page_short_;
  prometheus::Gauge& ticket_long_;
  prometheus::Gauge& ticket_short_;
  prometheus::Gauge& probability_;
  prometheus::Gauge& p10_;
  prometheus::Gauge& p50_;
  prometheus::Gauge& p90_;
  continued_counter violations_;
  continued_counter used_;
  continued_counter missing_;
  continued_counter unusable_;
};

}  // namespace troupe::sla

#pragma once

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/registry.h>

#include "actors/apps/discovery/deadlines/compliance_window.hpp"

namespace troupe::deadlines {

/// The metrics of the deadline objective.
class sla_metrics {
 public:
  explicit sla_metrics(prometheus::Registry& registry)
      : answers_(prometheus::BuildCounter()
                     .Name("troupe_sla_answers_total")
                     .Help("Answers by whether they came in time")
                     .Register(registry)),
        in_time_(answers_.Add({{"in_time", "yes"}})),
        missed_(answers_.Add({{"in_time", "no"}})),
        in_time_ratio_(gauge(registry, "troupe_sla_in_time_share",
                             "Share of answers in time over the window, 0 to 1")),
        burn_rate_(gauge(registry, "troupe_sla_burn_rate",
                         "Error budget burn rate over the window, 1 uses it up exactly")) {}

  void count_answers(std::uint64_t in_time, std::uint64_t missed) {
    in_time_.Increment(static_cast<double>(in_time));
    missed_.Increment(static_cast<double>(missed));
  }

  void update(const compliance_window::reading& reading) {
    in_time_ratio_.Set(reading.in_time_ratio);
    burn_rate_.Set(reading.burn_rate);
  }

 private:
  static prometheus::Gauge& gauge(prometheus::Registry& registry, const char* name,
                                  const char* help) {
    return prometheus::BuildGauge().Name(name).Help(help).Register(registry).Add({});
  }

  prometheus::Family<prometheus::Counter>& answers_;
  prometheus::Counter& in_time_;
  prometheus::Counter& missed_;
  prometheus::Gauge& in_time_ratio_;
  prometheus::Gauge& burn_rate_;
};

}  // namespace troupe::deadlines

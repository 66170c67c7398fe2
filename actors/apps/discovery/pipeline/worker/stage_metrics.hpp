#pragma once

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <array>
#include <string>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include <troupe/error.hpp>

namespace troupe::worker {

/// Publishes the metrics of the stages. All instances write to the same series, so their number does
/// not grow with the workers. A stage runs for much longer than it holds the lock of a histogram.
class stage_metrics {
 public:
  explicit stage_metrics(prometheus::Registry& registry)
      : expired_(prometheus::BuildCounter()
                     .Name("troupe_stage_expired_total")
                     .Help("Jobs whose deadline had passed before a worker took them")
                     .Register(registry)
                     .Add({})) {
    auto& seconds = prometheus::BuildHistogram()
                        .Name("troupe_stage_seconds")
                        .Help("Time a stage took on its worker")
                        .Register(registry);
    auto& failures = prometheus::BuildCounter()
                         .Name("troupe_stage_failures_total")
                         .Help("Stages that ended with an expected failure")
                         .Register(registry);
    for (const auto stage : all_stages) {
      const std::string stage_name(to_string(stage));
      for_stage(seconds_, stage) = &seconds.Add({{"stage", stage_name}}, buckets());
      for_stage(failures_, stage) = &failures.Add({{"stage", stage_name}});
    }
  }

  void record_run(stage_id stage, duration elapsed, errc code) {
    for_stage(seconds_, stage)->Observe(std::chrono::duration<double>(elapsed).count());
    if (code != errc::none) for_stage(failures_, stage)->Increment();
  }

  void record_expired() { expired_.Increment(); }

 private:
  // 30 us to 10 s, two per decade: from several small stages in one job on the pool to inference
  // on a large capture.
  static std::vector<double> buckets() {
    return {30e-6, 100e-6, 300e-6, 1e-3, 3e-3, 10e-3, 30e-3, 0.1, 0.3, 1, 3, 10};
  }

  template <class Values>
  static typename Values::value_type& for_stage(Values& values, stage_id stage) {
    return values[static_cast<std::size_t>(stage)];
  }

  prometheus::Counter& expired_;
  std::array<prometheus::Histogram*, all_stages.size()> seconds_{};
  std::array<prometheus::Counter*, all_stages.size()> failures_{};
};

}  // namespace troupe::worker

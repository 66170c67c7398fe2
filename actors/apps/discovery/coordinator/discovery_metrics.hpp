#pragma once

#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <string>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::discovery {

/// Metrics of one coordinator, over all its incarnations. Counts are collected in plain numbers and
/// reach the registry with `flush`. All coordinators share the histograms.
class discovery_metrics {
 public:
  discovery_metrics(prometheus::Registry& registry, const std::string& coordinator)
      : seconds_(registry, "troupe_request_seconds",
                 "From acceptance to answer of a discovery request"),
        waits_(
            registry, "troupe_queue_wait_seconds",
            "From acceptance of a request that the cache did not answer to the start of its work"),
        open_(prometheus::BuildGauge()
                  .Name("troupe_requests_open")
                  .Help("Requests accepted and not yet answered")
                  .Register(registry)
                  .Add({{"coordinator", coordinator}})) {}

  void answered(duration elapsed) { seconds_.observe(elapsed); }
  void waited(duration before_work) { waits_.observe(before_work); }

  void flush(std::size_t open) {
    open_.Set(static_cast<double>(open));
    seconds_.flush();
    waits_.flush();
  }

 private:
  /// A histogram that collects its observations until the next flush.
  class duration_histogram {
   public:
    duration_histogram(prometheus::Registry& registry, const std::string& name,
                       const std::string& help)
        : histogram_(prometheus::BuildHistogram().Name(name).Help(help).Register(registry).Add(
              {}, bounds())),
          pending_(bounds().size() + 1) {}

    void observe(duration elapsed) {
      const auto seconds = std::chrono::duration<double>(elapsed).count();
      const auto& limits = bounds();
      std::size_t bucket = 0;
      while (bucket < limits.size() && seconds > limits[bucket]) ++bucket;
      pending_[bucket] += 1;
      sum_ += seconds;
      has_pending_ = true;
    }
    void flush() {
      if (!std::exchange(has_pending_, false)) return;
      histogram_.ObserveMultiple(pending_, sum_);
      pending_.assign(pending_.size(), 0);
      sum_ = 0;
    }

   private:
    prometheus::Histogram& histogram_;
    std::vector<double> pending_;  // by bucket
    double sum_ = 0;
    bool has_pending_ = false;
  };

  // Bounds of the buckets in seconds, from 5 us (a cached answer) to 60 s (a large capture on the
  // command line).
  static const std::vector<double>& bounds() {
    static const std::vector<double> limits{5e-6, 10e-6, 20e-6, 50e-6, 100e-6, 200e-6, 500e-6, 1e-3,
                                            2e-3, 5e-3,  10e-3, 15e-3, 20e-3,  25e-3,  50e-3,  0.1,
                                            0.2,  0.5,   1,     2,     5,      10,     20,     60};
    return limits;
  }

  duration_histogram seconds_;
  duration_histogram waits_;
  prometheus::Gauge& open_;
};

}  // namespace troupe::discovery

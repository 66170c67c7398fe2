#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/module/metric_registry.hpp>

#include <prometheus/counter.h>

#include <memory>
#include <utility>

namespace troupe::detail {

/// Counts discovery requests by what their callers get. The ingress counts all that reach it, and the
/// request dispatcher those that are rejected before. Thread-safe.
class outcome_metrics {
 public:
  explicit outcome_metrics(std::shared_ptr<metric_registry> metrics)
      : metrics_(std::move(metrics)) {}

  void count(const discovery_result& result) const {
    (result.from_cache ? cached_ : result.partial ? partial_ : whole_).Increment();
  }
  void count_cached(std::uint64_t requests) const {
    cached_.Increment(static_cast<double>(requests));
  }
  void count_failed(std::uint64_t requests) const {
    failed_.Increment(static_cast<double>(requests));
  }
  void count_short_deadline() const { short_deadline_.Increment(); }
  void count_rate_limited() const { rate_limited_.Increment(); }

 private:
  prometheus::Counter& requests_with(const char* outcome) {
    return metrics_->counter("troupe_requests_total", "Answered discovery requests by outcome",
                             {{"outcome", outcome}});
  }

  std::shared_ptr<metric_registry> metrics_;
  prometheus::Counter& whole_ = requests_with("whole");
  prometheus::Counter& partial_ = requests_with("partial");
  prometheus::Counter& cached_ = requests_with("cached");
  prometheus::Counter& failed_ = requests_with("failed");
  prometheus::Counter& rate_limited_ = requests_with("rate_limited");
  prometheus::Counter& short_deadline_ = requests_with("short_deadline");
};

}  // namespace troupe::detail

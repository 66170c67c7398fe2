#pragma once

#include <prometheus/counter.h>
#include <prometheus/registry.h>

#include <array>
#include <string>

#include "messages/discovery/warming.hpp"

namespace troupe::cache {

/// Counts the entries that were offered to warm a node's cache, by outcome.
class warm_metrics {
 public:
  explicit warm_metrics(prometheus::Registry& registry) {
    auto& entries = prometheus::BuildCounter()
                        .Name("troupe_cache_warmed_total")
                        .Help("Cache warm-up entries by outcome")
                        .Register(registry);
    for (std::size_t i = 0; i < warm_outcomes; ++i) {
      by_outcome_[i] =
          &entries.Add({{"outcome", std::string(to_string(static_cast<warm_outcome>(i)))}});
    }
  }

  void warmed(const warm_counts& counts) {
    for (std::size_t i = 0; i < warm_outcomes; ++i) {
      by_outcome_[i]->Increment(static_cast<double>(counts.by_outcome[i]));
    }
  }

 private:
  std::array<prometheus::Counter*, warm_outcomes> by_outcome_{};
};

}  // namespace troupe::cache

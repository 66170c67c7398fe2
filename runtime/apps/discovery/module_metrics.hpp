#pragma once

#include <troupe/module/metric_registry.hpp>

#include <cstdint>
#include <functional>

namespace troupe::detail {

/// The sources of the module's own metrics. Each scrape calls them, so they must be thread-safe and
/// fast.
struct module_readings {
  std::function<bool()> objective_met;
  std::function<std::uint64_t()> cached_answers;
};

void define_module_metrics(metric_registry& registry, const module_readings& readings);

}  // namespace troupe::detail

#pragma once

#include <troupe/log.hpp>
#include <troupe/module/metric_registry.hpp>
#include <troupe/options.hpp>

#include <memory>

namespace troupe {

/// What every actor of a module may use. Copies stay valid after the node is destroyed, so the functions
/// that spawn actors can keep one.
struct module_parts {
  options settings;  // as they were when the node started
  std::shared_ptr<metric_registry> node_metrics;
  logger log;
};

}  // namespace troupe

#pragma once

#include <troupe/interface.hpp>

#include <memory>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// A `service_host` whose metrics can be reached without a permit, since a program may read them after the stop.
class metrics_owner : public interface {
 public:
  /// Null once nobody can read them. Thread-safe.
  [[nodiscard]] virtual std::shared_ptr<telemetry::metrics> readable_metrics() const = 0;
};

}  // namespace troupe::detail

#pragma once

#include <troupe/module/metric_registry.hpp>
#include <troupe/pipeline.hpp>

namespace troupe::pipelines {

/// Adds what has happened between two states of a pipeline to its metrics, and sets its gauges.
void record_metrics(metric_registry& metrics, const pipeline_status& before,
                    const pipeline_status& after);

/// The pipelines of a node as its metrics show them, by name.
[[nodiscard]] std::vector<pipeline_status> read_metrics(const metric_registry& metrics);

}  // namespace troupe::pipelines

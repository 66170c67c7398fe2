#pragma once

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "runtime/apps/discovery/cli/sinks.hpp"

namespace troupe::cli {

/// `flow_lines_sink` or `flow_table_sink`, with an explanation of each flow by this model unless it is null.
[[nodiscard]] std::unique_ptr<result_sink> explained_flows_sink(
    output output, style style, bool as_lines,
    std::shared_ptr<const classifier::classifier_model> model);

}  // namespace troupe::cli

#pragma once

#include <prometheus/counter.h>
#include <prometheus/histogram.h>
#include <troupe/module.hpp>

#include "runtime/modules/learning/backlog.hpp"
#include "runtime/modules/learning/upkeep.hpp"

// The metrics of learning; docs/guides/learning.md explains them. Each function defines those that it uses.

namespace troupe::learning {

void count_findings(const module_context& node, const char* outcome, std::size_t count);
prometheus::Counter& feedback_counter(const module_context& node, std::string_view action);
prometheus::Counter& read_counter(const module_context& node, const char* source);
prometheus::Counter& threshold_counter(const module_context& node, bool rises);
prometheus::Histogram& computation_times(const module_context& node, const char* operation);
void observe_first_page(const module_context& node, const page_figures& page);

/// Defines all. The gauges refer to `waiting` and `status`.
void define_learning_metrics(const module_context& node, const backlog& waiting,
                             const published<upkeep_status>& status);

}  // namespace troupe::learning

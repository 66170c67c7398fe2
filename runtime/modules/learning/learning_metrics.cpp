#include "runtime/modules/learning/learning_metrics.hpp"

#include <prometheus/registry.h>

namespace troupe::learning {

void count_findings(const module_context& node, const char* outcome, std::size_t count) {
  node.parts.node_metrics
      ->counter("troupe_learning_findings_total", "Findings that were reported",
                {{"outcome", outcome}})
      .Increment(static_cast<double>(count));
}

prometheus::Counter& feedback_counter(const module_context& node, std::string_view action) {
  return node.parts.node_metrics->counter("troupe_learning_feedback_total",
                                          "Judgements that this node has stored",
                                          {{"verdict", std::string(action)}});
}

prometheus::Counter& read_counter(const module_context& node, const char* source) {
  return node.parts.node_metrics->counter("troupe_learning_reads_total",
                                          "Pages of findings and insights that were read",
                                          {{"source", source}});
}

prometheus::Histogram& computation_times(const module_context& node, const char* operation) {
  return node.parts.node_metrics->latency("troupe_learning_seconds",
                                          "Time of a computation, with its queries",
                                          {{"operation", operation}});
}

prometheus::Counter& threshold_counter(const module_context& node, bool rises) {
  return node.parts.node_metrics->counter("troupe_learning_threshold_changes_total",
                                          "Steps of thresholds that this node has made",
                                          {{"direction", rises ? "up" : "down"}});
}

void observe_first_page(const module_context& node, const page_figures& page) {
  prometheus::Registry& registry = node.parts.node_metrics->registry();
  // The parts of a ranking end at 5, 10 and 80.
  prometheus::Histogram& scores =
      prometheus::BuildHistogram()
          .Name("troupe_learning_ranking_score")
          .Help("Scores on the first page of each new ranking")
          .Register(registry)
          .Add({}, std::vector{5.0, 10.0, 20.0, 40.0, 60.0, 80.0, 100.0});
  for (const double score : page.scores) scores.Observe(score);
  auto& family = prometheus::BuildHistogram()
                     .Name("troupe_learning_ranking_diversity")
                     .Help("Distinct groups or rules per finding on a first page")
                     .Register(registry);
  for (const auto& [kind, count] : {std::pair{"group", page.groups}, {"rule", page.rules}}) {
    prometheus::Histogram& ratios =
        family.Add({{"by", kind}}, std::vector{0.1, 0.25, 0.5, 0.75, 1.0});
    if (!page.scores.empty())
      ratios.Observe(static_cast<double>(count) / static_cast<double>(page.scores.size()));
  }
}

void define_learning_metrics(const module_context& node, const backlog& waiting,
                             const published<upkeep_status>& status) {
  for (const char* outcome : {"new", "repeat", "invalid", "dropped"})
    count_findings(node, outcome, 0);
  for (const verdict value : verdicts) feedback_counter(node, to_string(value));
  for (const char* source : {"cache", "store"}) read_counter(node, source);
  for (const char* name : {"learning", "ranking", "insights", "patterns"})
    computation_times(node, name);
  metric_registry& metrics = *node.parts.node_metrics;
  metrics.observable_gauge("troupe_learning_backlog", "Findings that wait for the store",
                           [&waiting] { return static_cast<double>(waiting.size()); });
  const auto gauge = [&](const char* name, const char* help, std::int64_t upkeep_status::* member) {
    metrics.observable_gauge(
        name, help, [&status, member] { return static_cast<double>((*status.get()).*member); });
  };
  gauge("troupe_learning_open_findings", "Findings without a judgement",
        &upkeep_status::open_findings);
  gauge("troupe_learning_saved_seconds", "Estimated time saved in twelve weeks",
        &upkeep_status::seconds_saved);
  gauge("troupe_learning_thresholds_age_seconds", "Time since thresholds were reviewed",
        &upkeep_status::thresholds_age_seconds);
  gauge("troupe_learning_failed_checks", "Projects whose figures were wrong in the last day",
        &upkeep_status::failed_checks);
  for (const bool rises : {false, true}) threshold_counter(node, rises);
  observe_first_page(node, {});
  metrics.observable_gauge(
      "troupe_learning_guest_findings", "Findings in the quota of guests",
      [&status] { return static_cast<double>(status.get()->guests.findings); });
  for (std::size_t index = 0; index < precision_weeks.size(); ++index) {
    metrics.observable_gauge("troupe_learning_precision", "Precision by the latest judgements",
                             [&status, index] { return status.get()->judged.at(index).estimate(); },
                             {{"weeks", std::to_string(precision_weeks.at(index))}});
  }
}

}  // namespace troupe::learning

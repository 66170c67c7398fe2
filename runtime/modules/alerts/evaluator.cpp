#include "runtime/modules/alerts/evaluator.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/metric_family.h>

#include <algorithm>
#include <cmath>
#include <utility>

#include "runtime/modules/alerts/known_names.hpp"
#include "runtime/modules/alerts/rule_settings.hpp"

namespace troupe::alerts {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

struct rule_result {
  finding_map findings = {};
  std::string problem = {};
};

/// The sources as they are in one round.
class source_snapshot {
 public:
  source_snapshot(const rule_sources& sources, const std::set<std::string>& metric_names)
      : sources_(sources), metric_names_(metric_names) {}

  /// Returns null if the metric has no series.
  const MetricFamily* family(const std::string& name) {
    if (!families_) {
      std::vector<MetricFamily> all = sources_.metrics->collect(
          [this](const std::string& offered) { return metric_names_.contains(offered); });
      families_.emplace();
      for (MetricFamily& each : all)
        families_->try_emplace(std::string(each.name), std::move(each));
    }
    const auto found = families_->find(name);
    return found == families_->end() ? nullptr : &found->second;
  }

  const std::vector<component_health>& health() {
    if (!health_) health_ = sources_.health();
    return *health_;
  }

 private:
  const rule_sources& sources_;
  const std::set<std::string>& metric_names_;
  std::optional<std::map<std::string, MetricFamily>> families_;
  std::optional<std::vector<component_health>> health_;
};

std::string_view label_in(const ClientMetric& series, const std::string& name) {
  const auto found = std::ranges::find(series.label, name, &ClientMetric::Label::name);
  return found == series.label.end() ? std::string_view() : found->value;
}

// A histogram or a summary counts its observations.
double number_in(const ClientMetric& series, MetricType type) {
  if (type == MetricType::Histogram) return static_cast<double>(series.histogram.sample_count);
  if (type == MetricType::Summary) return static_cast<double>(series.summary.sample_count);
  if (type == MetricType::Counter) return series.counter.value;
  return series.gauge.value + series.untyped.value;
}

void add_buckets(const ClientMetric::Histogram& histogram, metric_sample& sum) {
  std::vector<double> bounds;
  for (const auto& bucket : histogram.bucket) {
    if (std::isfinite(bucket.upper_bound)) bounds.push_back(bucket.upper_bound);
  }
  if (sum.cumulative.empty()) sum.bounds = bounds;
  if (bounds != sum.bounds) sum.bounds.clear();  // The series differ, so there is no quantile.
  sum.cumulative.resize(sum.bounds.size() + 1);
  for (std::size_t i = 0; i < sum.bounds.size(); ++i)
    sum.cumulative[i] += static_cast<double>(histogram.bucket[i].cumulative_count);
  sum.cumulative.back() += static_cast<double>(histogram.sample_count);
}

void add_series(const metric_query& query, const ClientMetric& series, MetricType type,
                metric_sample& sum) {
  if (query.aggregation == rule_aggregation::mean) {
    sum.value += series.histogram.sample_sum + series.summary.sample_sum;
    sum.cumulative.resize(1);
    sum.cumulative[0] += number_in(series, type);
  } else if (query.aggregation != rule_aggregation::quantile) {
    sum.value += number_in(series, type);
  } else if (type == MetricType::Histogram) {
    add_buckets(series.histogram, sum);
  } else {
    const auto& published = series.summary.quantile;
    const auto found =
        std::ranges::find(published, query.quantile, &ClientMetric::Quantile::quantile);
    const double value = found == published.end() ? std::nan("") : found->value;
    // Quantiles cannot be added, so the highest counts. `of` counts the series.
    sum.value = ++sum.of == 1 ? value : std::fmax(value, sum.value);
  }
}

/// Sums the series that a selector selects, by the labels of the query.
class sample_collector {
 public:
  explicit sample_collector(const metric_query& query) : query_(query) {}

  void add(const MetricFamily& family, const metric_selector& selector, bool is_denominator) {
    for (const ClientMetric& series : family.metric) {
      const auto fits = [&](const auto& label) {
        return label_in(series, label.first) == label.second;
      };
      if (!std::ranges::all_of(selector.labels, fits)) continue;
      label_map labels;
      for (const std::string& name : query_.by)
        labels[name] = bounded_label(label_in(series, name));
      metric_sample& sum = samples[labels];
      if (is_denominator) {
        sum.of += number_in(series, family.type);
      } else {
        add_series(query_, series, family.type, sum);
      }
      if (samples.size() <= evaluator::max_label_sets) continue;
      samples.erase(std::prev(samples.end()));
      is_cut = true;
    }
  }

  sample_map samples;
  bool is_cut = false;

 private:
  const metric_query& query_;
};

// Returns what keeps the metric from being read, wholly or in part.
std::string collect_samples(const metric_query& query, source_snapshot& sources,
                            sample_collector& collector) {
  const MetricFamily* const family = sources.family(query.metric.name);
  const MetricFamily* const denominator = query.of ? sources.family(query.of->name) : family;
  if (family == nullptr || denominator == nullptr) {
    return concat({"there is no metric ",
                   family != nullptr && query.of ? query.of->name : query.metric.name});
  }
  const bool needs_observations = query.aggregation == rule_aggregation::mean ||
                                  query.aggregation == rule_aggregation::quantile;
  if (needs_observations && family->type != MetricType::Histogram &&
      family->type != MetricType::Summary) {
    return concat({query.metric.name, " is no histogram and no summary"});
  }
  collector.add(*family, query.metric, false);
  if (query.of) collector.add(*denominator, *query.of, true);
  if (collector.is_cut) return "only the first 1,000 sets of labels are watched";
  if (collector.samples.empty()) return "no series of the metric has these labels";
  for (const std::string& name : query.by) {
    const auto lacks_it = [&](const auto& sample) { return sample.first.at(name).empty(); };
    if (std::ranges::all_of(collector.samples, lacks_it))
      return concat({"no series of the metric has the label ", name});
  }
  return {};
}

// By the conventions of Prometheus, the name of a metric ends with its unit.
std::string_view unit_in(std::string_view name) {
  if (name.ends_with("_total")) name.remove_suffix(6);
  if (name.ends_with("_seconds")) return " s";
  return name.ends_with("_bytes") ? " B" : "";
}

std::string value_text(const metric_query& query, source_snapshot& sources, double value) {
  const auto unit_of = [&](const metric_selector& metric) {
    const MetricFamily* const family = sources.family(metric.name);
    const bool is_count =
        family != nullptr && query.aggregation < rule_aggregation::mean &&
        (family->type == MetricType::Histogram || family->type == MetricType::Summary);
    return is_count ? std::string_view() : unit_in(metric.name);
  };
  std::string_view unit = unit_of(query.metric);
  if (query.of && unit == unit_of(*query.of)) return concat({short_number(100 * value, 6), " %"});
  if (query.of) return short_number(value, 6);
  for (const std::string_view larger : {" KiB", " MiB", " GiB"}) {
    if (!unit.ends_with('B') || std::abs(value) < 1024) break;
    value /= 1024;
    unit = larger;
  }
  return concat(
      {short_number(value, 6), unit, query.aggregation == rule_aggregation::rate ? "/s" : ""});
}

rule_result read_metric(const rule& definition, metric_window& window, source_snapshot& sources,
                        time_point now) {
  sample_collector collector(definition.query);
  rule_result out{.problem = collect_samples(definition.query, sources, collector)};
  if (collector.samples.empty() && definition.fires_when_missing) out.findings[{}] = out.problem;
  const std::string measure = measure_text(definition.query);
  for (const auto& [labels, value] : window.add(now, collector.samples)) {
    if (std::isnan(value)) {
      out.problem = "a value is not a number";
      if (definition.fires_when_missing) out.findings[labels] = out.problem;
    } else if (holds(value, definition.op, definition.threshold)) {
      out.findings[labels] = concat({measure, " is ", value_text(definition.query, sources, value),
                                     " ", to_string(definition.op), " ",
                                     value_text(definition.query, sources, definition.threshold)});
    }
  }
  return out;
}

// The first state of both enumerations is the good one, which no threshold names.
template <class State>
bool reaches(State state, const rule& definition) {
  return static_cast<int>(state) - 1 >= definition.threshold;
}

rule_result read_objectives(const rule& definition, const std::vector<objective_status_ptr>& all) {
  rule_result out{.problem = "no objective has this name"};
  for (const objective_status_ptr& status : all) {
    if (!matches_pattern(definition.pattern, status->definition.name)) continue;
    out.problem.clear();
    if (!reaches(status->state, definition)) continue;
    out.findings[{{"objective", bounded_label(status->definition.name)}}] =
        concat({percent_text(status->budget_spent),
                " of the budget is spent: ", describe(status->definition)});
  }
  return out;
}

rule_result read_events(const rule& definition, const event_table& events) {
  rule_result out{events.findings(definition)};
  if (out.findings.empty()) out.problem = problem_of_event(definition.pattern);
  return out;
}

// Objectives are components too, but have rules of their own.
rule_result read_health(const rule& definition, const std::vector<component_health>& all) {
  rule_result out{.problem = problem_of_component(definition.pattern, all)};
  for (const component_health& each : all) {
    if (each.name.starts_with("objective ") || !reaches(each.state, definition) ||
        !matches_pattern(definition.pattern, each.name)) {
      continue;
    }
    out.findings[{{"component", bounded_label(each.name)}}] =
        concat({to_string(each.state), ": ", each.reason});
  }
  return out;
}

bool selects(const rule& definition, const node_incident& incident) {
  const std::vector<std::string_view> states = states_of(rule_source::anomaly);
  const auto level = std::ranges::find(states, incident.severity) - states.begin();
  const auto fits = [&](const series_anomaly& each) {
    return matches_pattern(definition.pattern, each.service) ||
           matches_pattern(definition.pattern, each.signal) ||
           matches_pattern(definition.pattern, each.series);
  };
  return incident.is_open && static_cast<double>(level) >= definition.threshold &&
         incident.confidence >= definition.min_confidence &&
         std::ranges::any_of(incident.anomalies, fits);
}

// The id of an incident is that of one node, so it is no label: all nodes then have the same alert.
rule_result read_anomalies(const rule& definition, const anomalies_handle* anomalies) {
  if (anomalies == nullptr) return {.problem = "the node has no module anomalies"};
  rule_result out;
  for (const node_incident& each : anomalies->incidents()) {
    if (!selects(definition, each)) continue;
    const label_map labels =
        each.service.empty() ? label_map{{"signal", bounded_label(each.anomalies.front().signal)}}
                             : label_map{{"service", bounded_label(each.service)}};
    std::string detail = concat({each.summary, " (", each.severity, ", confidence ",
                                 fixed_number(each.confidence, 2), ")"});
    if (!each.root_cause.empty()) detail += concat({"; root cause: ", each.root_cause});
    if (!each.changes.empty()) detail += concat({"; at that time: ", join(each.changes, ", ")});
    out.findings.emplace(labels, std::move(detail));
  }
  return out;
}

bool is_in_scope(const rule& definition, rule_scope scope) {
  if (scope == rule_scope::all) return true;
  if (scope == rule_scope::events) return definition.source == rule_source::event;
  if (definition.source != rule_source::metric)
    return definition.source == rule_source::event || definition.source == rule_source::anomaly;
  const rule_aggregation aggregation = definition.query.aggregation;
  return (aggregation == rule_aggregation::increase || aggregation == rule_aggregation::rate) &&
         (definition.op == comparison::above || definition.op == comparison::at_least);
}

}  // namespace

rule_status status_of(const rule& definition) {
  return {.name = definition.name,
          .condition = condition_text(definition),
          .severity = definition.severity,
          .is_default = definition.is_default};
}

void evaluator::set_rules(std::vector<rule> rules, std::optional<time_point> start) {
  std::map<std::string, watched_rule> known;
  for (watched_rule& each : rules_)
    known.emplace(std::string(each.definition.name), std::move(each));
  rules_.clear();
  metric_names_.clear();
  for (rule& definition : rules) {
    metric_names_.insert(definition.query.metric.name);
    if (definition.query.of) metric_names_.insert(definition.query.of->name);
    metric_window window(definition.query, start);
    rule_state state;
    if (const auto found = known.find(definition.name); found != known.end()) {
      if (found->second.definition.query == definition.query)
        window = std::move(found->second.window);
      state = std::move(found->second.state);
    }
    rules_.push_back({std::move(definition), std::move(window), std::move(state)});
  }
}

void evaluator::resume(const std::vector<alert>& alerts, time_point now) {
  for (watched_rule& watched : rules_) {
    const rule& definition = watched.definition;
    const bool has_window = definition.source == rule_source::metric &&
                            definition.query.aggregation != rule_aggregation::value;
    for (const alert& earlier : alerts) {
      if (earlier.rule != definition.name) continue;
      watched.state.resume(earlier, now, has_window ? now + definition.query.window : now);
      if (!definition.explained_by.empty()) watched.explanation[earlier.labels] = earlier.detail;
    }
  }
}

void evaluator::remove_if(const alert_filter& is_removed) {
  for (watched_rule& watched : rules_) {
    watched.state.remove_if(is_removed);
    std::erase_if(watched.explanation,
                  [&](const auto& found) { return is_removed(found.first, found.second); });
  }
}

// The last events stay for as long as the condition holds, or their end would begin an alert without labels.
void evaluator::explain(watched_rule& watched, finding_map& findings) const {
  if (findings.empty()) return watched.explanation.clear();
  // The metric was read after `advance`, so it may count an event that has come since.
  if (finding_map events = events_.findings({.pattern = watched.definition.explained_by}, true);
      !events.empty())
    watched.explanation = std::move(events);
  if (!watched.explanation.empty()) findings = watched.explanation;
}

evaluation evaluator::evaluate(time_point now, rule_scope scope) {
  source_snapshot snapshot(sources_, metric_names_);
  events_.advance(now, std::exchange(has_evaluated_, true));
  const auto read = [&](watched_rule& each) {
    switch (each.definition.source) {
      case rule_source::objective: return read_objectives(each.definition, sources_.objectives());
      case rule_source::anomaly: return read_anomalies(each.definition, sources_.anomalies);
      case rule_source::health: return read_health(each.definition, snapshot.health());
      case rule_source::event: return read_events(each.definition, events_);
      case rule_source::metric: break;
    }
    return read_metric(each.definition, each.window, snapshot, now);
  };
  evaluation out;
  for (watched_rule& each : rules_) {
    const rule& definition = each.definition;
    rule_status& status = out.rules.emplace_back(status_of(definition));
    if (!is_in_scope(definition, scope)) continue;
    try {
      rule_result latest = read(each);
      if (!definition.explained_by.empty()) explain(each, latest.findings);
      each.state.update(definition, now, latest.findings);
      status.problem = std::move(latest.problem);
      if (status.problem.empty() && each.explanation.empty())
        status.problem = problem_of_event(definition.explained_by);
    } catch (const std::exception& defect) {  // of the program, which no new worker would mend
      status.problem = bounded_text(concat({"its source has thrown: ", as_private(defect.what())}));
      status.has_thrown = true;
    }
  }
  for (const watched_rule& each : rules_) {
    std::ranges::move(each.state.alerts(each.definition), std::back_inserter(out.alerts));
    out.explanations.insert(each.explanation.begin(), each.explanation.end());
  }
  std::ranges::stable_sort(out.alerts, std::greater(), [](const alert& each) {
    return std::pair(each.is_firing, each.severity);
  });
  return out;
}

}  // namespace troupe::alerts

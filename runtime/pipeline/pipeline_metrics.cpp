#include "runtime/pipeline/pipeline_metrics.hpp"

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/metric_family.h>

#include <array>
#include <map>

namespace troupe::pipelines {
namespace {

/// A metric whose name ends in "_total" is a counter.
template <class Status>
struct metric_row {
  std::string_view name;
  std::string_view help;
  std::uint64_t Status::* value;
};

constexpr auto pipeline_rows = std::to_array<metric_row<pipeline_status>>({
    {"troupe_pipeline_read_total", "Items that the source has given.", &pipeline_status::read},
    {"troupe_pipeline_acknowledged_total", "Items that were acknowledged to the source.",
     &pipeline_status::acknowledged},
    {"troupe_pipeline_dropped_total", "Items that the source has dropped or cancelled.",
     &pipeline_status::dropped},
    {"troupe_pipeline_items", "Items under way.", &pipeline_status::under_way},
    {"troupe_pipeline_max_items", "The limit of the items under way.", &pipeline_status::max_items},
});
constexpr auto stage_rows = std::to_array<metric_row<stage_status>>({
    {"troupe_pipeline_stage_waiting", "Items that wait for a stage.", &stage_status::waiting},
    {"troupe_pipeline_stage_open", "In-flight calls of a stage.", &stage_status::open},
    {"troupe_pipeline_stage_completed_total", "Items that have passed a stage.",
     &stage_status::completed},
    {"troupe_pipeline_stage_retries_total", "Failed calls that are repeated.",
     &stage_status::retries},
    {"troupe_pipeline_stage_failed_total", "Items that a stage has made dead letters.",
     &stage_status::failed},
});
constexpr const char* held_name = "troupe_pipeline_stage_held_seconds_total";
constexpr const char* bottleneck_name = "troupe_pipeline_stage_bottleneck";
constexpr const char* position_name = "troupe_pipeline_stage_position";

template <class Rows, class Status>
void record_rows(metric_registry& metrics, const Rows& rows, const Status& before,
                 const Status& after, const metric_registry::label_values& labels) {
  for (const auto& [name, help, value] : rows) {
    if (name.ends_with("_total")) {
      metrics.counter(std::string(name), std::string(help), labels)
          .Increment(static_cast<double>(after.*value - before.*value));
    } else {
      metrics.gauge(std::string(name), std::string(help), labels)
          .Set(static_cast<double>(after.*value));
    }
  }
}

template <class Rows, class Status>
void read_row(const Rows& rows, std::string_view name, double value, Status& status) {
  for (const auto& row : rows) {
    if (row.name == name) status.*row.value = static_cast<std::uint64_t>(value);
  }
}

std::string label_of(const prometheus::ClientMetric& sample, std::string_view name) {
  const auto found = std::ranges::find(sample.label, name, &prometheus::ClientMetric::Label::name);
  return found == sample.label.end() ? std::string() : found->value;
}

struct collected_pipeline {
  pipeline_status status;
  std::map<std::string, stage_status> stages;
  std::multimap<double, std::string> order;

  void add(const std::string& name, const std::string& stage, double value) {
    if (stage.empty()) return read_row(pipeline_rows, name, value, status);
    stages[stage].name = stage;
    read_row(stage_rows, name, value, stages[stage]);
    if (name == held_name) stages[stage].held_seconds = value;
    if (name == position_name) order.emplace(value, stage);
    if (name == bottleneck_name && value > 0) status.bottleneck = stage;
  }
};

}  // namespace

void record_metrics(metric_registry& metrics, const pipeline_status& before,
                    const pipeline_status& after) {
  record_rows(metrics, pipeline_rows, before, after, {{"pipeline", after.name}});
  for (std::size_t index = 0; index < after.stages.size(); ++index) {
    const stage_status& current = after.stages[index];
    const metric_registry::label_values labels{{"pipeline", after.name}, {"stage", current.name}};
    record_rows(metrics, stage_rows, before.stages[index], current, labels);
    metrics.counter(held_name, "The sum of the times for which a stage has held items up.", labels)
        .Increment(current.held_seconds - before.stages[index].held_seconds);
    metrics.gauge(bottleneck_name, "1 for the stage that holds the source up.", labels)
        .Set(current.name == after.bottleneck ? 1 : 0);
    metrics.gauge(position_name, "The position of a stage, from 0.", labels)
        .Set(static_cast<double>(index));
  }
}

std::vector<pipeline_status> read_metrics(const metric_registry& metrics) {
  std::map<std::string, collected_pipeline> by_name;
  const auto is_wanted = [](const std::string& name) {
    return name.starts_with("troupe_pipeline_");
  };
  for (const prometheus::MetricFamily& family : metrics.collect(is_wanted)) {
    for (const prometheus::ClientMetric& sample : family.metric) {
      const bool is_counter = family.type == prometheus::MetricType::Counter;
      by_name[label_of(sample, "pipeline")].add(
          family.name, label_of(sample, "stage"),
          is_counter ? sample.counter.value : sample.gauge.value);
    }
  }
  by_name.erase("");  // These are other metrics with such a name.
  std::vector<pipeline_status> out;
  for (auto& [name, collected] : by_name) {
    collected.status.name = name;
    for (const auto& entry : collected.order)
      collected.status.stages.push_back(collected.stages[entry.second]);
    out.push_back(std::move(collected.status));
  }
  return out;
}

}  // namespace troupe::pipelines

#include "runtime/modules/anomalies/shard.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::anomalies {

shard::shard(worker_context& context, const detector_options& options)
    : options_(options), state_(context.heir.get<monitors>()) {
  const std::string half_written = std::exchange(state_->in_use, {});
  state_->series.erase(half_written);
  if (half_written == relations_name) state_->relations.reset();
}

shard_findings shard::operator()(const shard_batch& batch) {
  shard_findings out;
  for (const std::string& name : batch.forget) state_->series.erase(name);
  for (const series_point& point : batch.points) {
    state_->in_use = point.series->name;
    if (point.start) start(point, out);
    push(batch.time, point, out);
  }
  state_->in_use = relations_name;
  if (batch.related.series.size() > 1) push_related(batch.time, batch.related, out);
  state_->in_use.clear();
  for (const std::string& name : batch.save) {
    if (const auto found = state_->series.find(name); found != state_->series.end())
      out.saved.emplace(name, found->second.monitor.save());
    if (name == relations_name && state_->relations)
      out.saved.emplace(name, state_->relations->save());
  }
  return out;
}

void shard::start(const series_point& point, shard_findings& out) {
  const std::string& name = point.series->name;
  detector_options options = options_;
  options.relevant = rules_of(point.series->kind).relevant;
  const escalation severities(options.relevant);
  if (point.start && !point.start->empty()) {
    auto restored = series_monitor::load(name, options, *point.start);
    if (restored) {
      state_->series.insert_or_assign(name, watched_series{*std::move(restored), severities});
      return;
    }
    out.damaged.emplace(name, restored.error());
  }
  state_->series.insert_or_assign(name, watched_series{series_monitor(name, options), severities});
}

void shard::push(moment time, const series_point& point, shard_findings& out) {
  const series_identity& series = *point.series;
  const auto found = state_->series.find(series.name);
  if (found == state_->series.end()) return out.unknown.push_back(series.name);
  if (!std::isfinite(point.value)) return;
  auto& [monitor, severities] = found->second;
  const verdict outcome = monitor.push(time, point.value);
  if (std::optional<anomaly> alarm = severities.push(time, point.value, outcome.alarm)) {
    alarm->level = std::min(alarm->level, rules_of(series.kind).max_level);
    out.alarms.push_back({point.series, *std::move(alarm)});
  }
  if (severities.is_active() || outcome.is_anomalous) out.anomalous.push_back(series.name);
}

void shard::push_related(moment time, const related_points& points, shard_findings& out) {
  std::vector<std::string> names;
  names.reserve(points.series.size());
  for (const series_ptr& series : points.series) names.push_back(series->name);
  std::optional<relation_monitor>& relations = state_->relations;
  if (!relations || names != state_->related) {
    relations.emplace(names);
    if (points.saved && !points.saved->empty()) {
      if (auto restored = relation_monitor::load(names, *points.saved)) {
        relations = *std::move(restored);
      } else {
        out.damaged.emplace(relations_name, restored.error());
      }
    }
    state_->related = names;
  }
  for (anomaly& broken : relations->push(time, points.values)) {
    const auto index =
        static_cast<std::size_t>(std::ranges::find(names, broken.series) - names.begin());
    broken.level = std::min(broken.level, severity::medium);
    out.alarms.push_back({points.series.at(index), std::move(broken)});
  }
}

}  // namespace troupe::anomalies

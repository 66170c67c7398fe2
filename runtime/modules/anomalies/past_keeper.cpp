#include "runtime/modules/anomalies/past_keeper.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace troupe::anomalies {
namespace {

using nlohmann::json;
using service_point = recent_past::service_point;

constexpr std::array<std::pair<const char*, float service_point::*>, 5> service_figures{
    {{"rate", &service_point::rate},
     {"errors", &service_point::errors},
     {"mean_seconds", &service_point::mean_seconds},
     {"p99_seconds", &service_point::p99_seconds},
     {"queue", &service_point::queue}}};

const char* mark_kind(const node_change& change) {
  if (change.type == node_change::kind::restart)
    return change.subject.empty() ? "start" : "restart";
  return change.type == node_change::kind::reload ? "reload" : "rollout";
}

// The reason of a crash may quote a request, so only the log has it.
std::string mark_text(const node_change& change) {
  const bool is_crash = change.type == node_change::kind::restart && !change.subject.empty();
  return is_crash ? "restart of " + change.subject : change.text;
}

// The library writes NaN as null.
json past_service_json(const std::string& name, const std::deque<service_point>& points,
                       std::optional<std::size_t> point_count) {
  json out{{"name", name}};
  for (const auto& [key, figure] : service_figures) {
    float highest = recent_past::unknown;
    for (const service_point& point : points) highest = std::fmax(highest, point.*figure);
    out["latest"][key] = points.back().*figure;
    out["highest"][key] = highest;
    if (!point_count) continue;
    std::vector<float> values(*point_count - points.size(), recent_past::unknown);
    for (const service_point& point : points) values.push_back(point.*figure);
    out["points"][key] = values;
  }
  return out;
}

json anomaly_marks(const std::vector<node_incident>& incidents, const std::string& service) {
  json out = json::array();
  for (const node_incident& incident : incidents) {
    for (const series_anomaly& each : incident.anomalies) {
      if (!each.service.empty() && each.service != service) continue;
      if (out.size() == recent_past::max_marks) return out;
      out.push_back({{"since", seconds(each.since.time_since_epoch()).count()},
                     {"until", seconds(incident.until.time_since_epoch()).count()},
                     {"open", incident.is_open},
                     {"service", each.service},
                     {"text", each.summary}});
    }
  }
  return out;
}

}  // namespace

void past_keeper::add(time_point clock, moment time, node_totals totals,
                      std::vector<node_change> changes) {
  const std::lock_guard hold(lock_);
  // A rollout may be noted with an earlier time, so the time does not tell what is new.
  for (const node_change& change : changes) {
    const auto is_same = [&](const node_change& known) {
      return known.time == change.time && known.text == change.text;
    };
    if (std::ranges::any_of(known_changes_, is_same)) continue;
    past_.add({.time = time - seconds(clock - change.time),
               .kind = mark_kind(change),
               .subject = change.subject,
               .text = mark_text(change)});
  }
  known_changes_ = std::move(changes);
  past_.add(time, clock - read_time_.value_or(clock), std::move(totals));
  read_time_ = clock;
}

std::string past_keeper::text(const std::string& service, moment now,
                              const std::vector<node_incident>& incidents) const {
  json out{{"now", now.time_since_epoch().count()},
           {"step_seconds", step_.count()},
           {"anomalies", anomaly_marks(incidents, service)}};
  for (const char* list : {"times", "cores", "memory_bytes", "services", "marks"})
    out[list] = json::array();
  const std::lock_guard hold(lock_);
  for (const recent_past::node_point& point : past_.points()) {
    out["times"].push_back(point.time.time_since_epoch().count());
    out["cores"].push_back(point.cores);
    out["memory_bytes"].push_back(point.memory_bytes);
  }
  for (const auto& [name, record] : past_.services()) {
    out["services"].push_back(
        past_service_json(name, record.points,
                          name == service ? std::optional(past_.points().size()) : std::nullopt));
  }
  for (const recent_past::mark& change : past_.marks()) {
    out["marks"].push_back({{"time", change.time.time_since_epoch().count()},
                            {"kind", change.kind},
                            {"subject", change.subject},
                            {"text", change.text}});
  }
  out["omitted_services"] = past_.omitted_services();
  return out.dump(-1, ' ', false, json::error_handler_t::replace) + '\n';
}

}  // namespace troupe::anomalies

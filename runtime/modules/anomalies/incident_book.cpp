#include "runtime/modules/anomalies/incident_book.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

#include "runtime/modules/anomalies/incident_forms.hpp"

namespace troupe::anomalies {
namespace {

// In steps.
constexpr double join_window = 12;
constexpr double quiet_time = 30;
constexpr double change_window = 60;
constexpr double search_pause = 3;

constexpr int max_searches = 10;
// With 16 independent samples, a correlation above 0.9 has a chance of about one in a million.
constexpr std::size_t load_samples = 17;
constexpr double min_leak_correlation = 0.9;

double correlation_with_growth(const std::deque<load_sample>& samples, const std::string& service) {
  double count = 0;
  double mean_rate = 0;
  double mean_growth = 0;
  double rate_squares = 0;
  double growth_squares = 0;
  double products = 0;
  for (std::size_t index = 1; index < samples.size(); ++index) {
    const auto found = samples[index].rates.find(service);
    if (found == samples[index].rates.end()) return 0;
    const double rate = found->second - mean_rate;
    const double growth =
        samples[index].memory_bytes - samples[index - 1].memory_bytes - mean_growth;
    const double weight = count / (count + 1);  // Welford's update
    ++count;
    mean_rate += rate / count;
    mean_growth += growth / count;
    rate_squares += weight * rate * rate;
    growth_squares += weight * growth * growth;
    products += weight * rate * growth;
  }
  const double scale = std::sqrt(rate_squares * growth_squares);
  return scale > 0 && mean_growth > 0 ? products / scale : 0;
}

// Restarts get half of the room, so that they cannot keep a rollback out.
void note_change(std::vector<node_change>& named, const node_change& change) {
  const auto same_kind = std::ranges::count(named, change.type, &node_change::type);
  if (named.size() >= incident_book::max_changes ||
      static_cast<std::size_t>(same_kind) >= incident_book::max_changes / 2 ||
      std::ranges::count(named, change.text, &node_change::text) > 0) {
    return;
  }
  named.insert(std::ranges::upper_bound(named, change.time, {}, &node_change::time), change);
}

void note_changes(std::vector<node_change>& named, const std::vector<node_change>& changes,
                  time_point since) {
  for (const node_change& change : changes) {
    if (change.time >= since) note_change(named, change);
  }
}

bool has_signal(const std::map<std::string, series_ptr>& series, signal first, signal last) {
  return std::ranges::any_of(series, [&](const auto& each) {
    return each.second->kind >= first && each.second->kind <= last;
  });
}

}  // namespace

std::string leaking_service(const std::deque<load_sample>& samples) {
  if (samples.size() < load_samples) return {};
  std::string out;
  double best = min_leak_correlation;
  for (const auto& [service, rate] : samples.back().rates) {
    const double correlation = correlation_with_growth(samples, service);
    if (!(correlation > best)) continue;
    best = correlation;
    out = service;
  }
  return out;
}

incident_book::incident_book(seconds step, moment start, logger log)
    : step_(step),
      id_prefix_(std::to_string(std::llround(start.time_since_epoch().count() * 1000))),
      log_(std::move(log)),
      correlator_(
          {.window = join_window * step, .quiet_time = quiet_time * step, .max_anomalies = 32}) {}

void incident_book::add(moment time, const shard_findings& findings) {
  const std::lock_guard hold(lock_);
  for (const auto& [series, found] : findings.alarms) {
    const incident& joined = correlator_.add(found);
    const auto [entry, is_new] = open_.try_emplace(joined.id);
    if (std::ranges::count(joined.anomalies, series->name, &anomaly::series) > 0)
      entry->second.series.emplace(series->name, series);
    if (!is_new) continue;
    ++total_;
    const node_incident opened = describe_incident(joined);
    log_.warn("incident_opened", {{"id", opened.id},
                                  {"severity", opened.severity},
                                  {"service", opened.service},
                                  {"summary", opened.summary}});
  }
  for (const std::string& name : findings.anomalous) correlator_.extend(name, time);
}

void incident_book::advance(load_sample load, const std::vector<node_change>& changes,
                            time_point clock) {
  const std::lock_guard hold(lock_);
  const moment now = load.time;
  loads_.push_back(std::move(load));
  if (loads_.size() > load_samples) loads_.pop_front();
  for (const incident& ended : correlator_.advance(now)) close(ended);
  std::erase_if(open_, [&](const auto& entry) {  // those that the correlator had no room for
    return std::ranges::count(correlator_.incidents(), entry.first, &incident::id) == 0;
  });
  for (const incident& found : correlator_.incidents()) {
    if (!found.is_open) continue;
    explanation& notes = open_[found.id];
    const seconds age = now - found.since + change_window * step_;
    note_changes(notes.changes, changes, clock - std::chrono::duration_cast<duration>(age));
    if (!notes.root_cause.empty() || !has_signal(notes.series, signal::memory, signal::memory))
      continue;
    notes.cause_service = leaking_service(loads_);
    if (!notes.cause_service.empty())
      notes.root_cause = concat({"memory grows with the requests of ", notes.cause_service});
  }
}

void incident_book::close(const incident& ended) {
  closed_.push_front(describe_incident(ended));
  open_.erase(ended.id);
  log_.info("incident_closed", {{"id", closed_.front().id}, {"summary", closed_.front().summary}});
  if (closed_.size() > max_closed) closed_.pop_back();
}

std::optional<seconds> incident_book::wanted_traces(moment now) {
  const std::lock_guard hold(lock_);
  for (const incident& found : correlator_.incidents()) {
    // A hiccup must not use up the searches of a fault that joins it.
    if (!found.is_open || found.level == severity::low) continue;
    explanation& notes = open_[found.id];
    if (!notes.root_cause.empty() || notes.searches >= max_searches || now < notes.next_search ||
        !has_signal(notes.series, signal::crashes, signal::queue)) {
      continue;
    }
    ++notes.searches;
    notes.next_search = now + search_pause * step_;
    // Traces show a delay only beside those from before it.
    return 4 * (now - found.since) + change_window * step_;
  }
  return std::nullopt;
}

// Traces say nothing about an incident in which no request has failed or waited, or whose services
// the cause does not reach.
void incident_book::explain(const root_cause& cause) {
  if (!cause.is_known()) return;
  const auto is_affected = [&path = cause.suspects.front().path](const auto& each) {
    return std::ranges::count(path, each.second->service) > 0;
  };
  const std::lock_guard hold(lock_);
  for (auto& [id, notes] : open_) {
    if (!notes.root_cause.empty() || notes.searches == 0 ||
        std::ranges::none_of(notes.series, is_affected))
      continue;
    notes.root_cause = clean_text(cause.summary);
    notes.cause_service = clean_text(cause.suspects.front().service);
  }
}

// The anomaly that leads is that of the service where the incident begins. Without a known cause, a crash
// says more about that than a slow response, and of equal signals the strongest counts. For latency that is
// the largest factor: a caller waits as much longer as the service that it calls, but took longer before.
node_incident incident_book::describe_incident(const incident& found) const {
  const explanation& notes = open_.at(found.id);
  node_incident out = public_form(found);
  out.id = concat({id_prefix_, "-", out.id});
  out.service = notes.cause_service;
  out.root_cause = notes.root_cause;
  const auto rank_of = [&](const anomaly& each) {
    const series_identity& series = *notes.series.at(each.series);
    const double growth = series.kind == signal::latency
                              ? each.value / std::max(each.range.expected, 1e-9)
                              : each.score;
    return std::tuple(!out.service.empty() && series.service != out.service,
                      each.level == severity::low, series.kind, -growth);
  };
  const anomaly& leading = *std::ranges::min_element(found.anomalies, {}, rank_of);
  if (out.service.empty()) out.service = notes.series.at(leading.series)->service;
  out.summary = summary_of(found, leading);
  for (series_anomaly& each : out.anomalies) {
    const series_identity& series = *notes.series.at(each.series);
    each.signal = series.metric.empty() ? rules_of(series.kind).name : series.metric;
    each.service = series.service;
    each.labels = series.labels;
  }
  for (const node_change& change : notes.changes) out.changes.push_back(clean_text(change.text));
  return out;
}

std::vector<node_incident> incident_book::incidents() const {
  const std::lock_guard hold(lock_);
  std::vector<node_incident> out;
  for (const incident& found : correlator_.incidents()) {
    if (found.is_open) out.push_back(describe_incident(found));
  }
  std::ranges::reverse(out);
  out.insert(out.end(), closed_.begin(), closed_.end());
  return out;
}

std::size_t incident_book::open_count(severity level) const {
  const std::lock_guard hold(lock_);
  const auto counts = [&](const incident& found) { return found.is_open && found.level == level; };
  return static_cast<std::size_t>(std::ranges::count_if(correlator_.incidents(), counts));
}

std::uint64_t incident_book::total_count() const {
  const std::lock_guard hold(lock_);
  return total_;
}

}  // namespace troupe::anomalies

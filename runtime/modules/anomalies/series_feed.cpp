#include "runtime/modules/anomalies/series_feed.hpp"

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace troupe::anomalies {
namespace {

// Shards share the threads of the node, so a request must not take them long.
constexpr std::size_t points_in_batch = 64;
constexpr std::size_t saves_in_batch = 16;
constexpr std::size_t min_store_calls_in_step = 256;
constexpr int forget_after_steps = 360;
constexpr int index_pause_steps = 6;
constexpr double no_value = std::numeric_limits<double>::quiet_NaN();

// A total that has fallen was reset, and says nothing about this step.
double value_between(const std::optional<reading>& last, const reading& now, seconds elapsed) {
  if (now.type == reading::form::level) return now.amount;
  if (!last) return no_value;
  const double growth = now.amount - last->amount;
  if (now.type == reading::form::rate)
    return growth >= 0 && elapsed.count() > 0 ? growth / elapsed.count() : no_value;
  return now.count > last->count ? growth / (now.count - last->count) : no_value;
}

void log_unusable(const logger& log, const std::string& series, const std::string& reason) {
  log.warn("anomaly_state_unusable", {{"series", series}, {"reason", reason}});
}

}  // namespace

load_sample series_feed::step(time_point clock, moment time,
                              const std::function<void(const reading_visitor&)>& read) {
  // A service that no member offers any more is in no reading.
  for (auto& [name, entry] : records_)
    entry.value = entry.series->kind == signal::hosts ? 0 : no_value;
  unwatched_ = 0;
  read([&](series_identity series, const reading& now) { take(std::move(series), now, clock); });

  empty_inbox();
  read_index(clock);
  std::vector<shard_batch> batches(deps_.shards.size(), shard_batch{.time = time});
  forget_vanished(clock, batches);
  send_points(batches, clock);
  batches.front().related = related();
  plan_saves(clock, batches);
  for (std::size_t index = 0; index < batches.size(); ++index)
    send(index, std::move(batches[index]), clock);
  write();
  deps_.counters->series = records_.size();
  deps_.counters->unwatched = unwatched_;

  load_sample load{.time = time};
  for (const auto& [name, entry] : records_) {
    if (entry.series->kind == signal::memory) load.memory_bytes = entry.value;
    if (entry.series->kind == signal::rate) load.rates.emplace(entry.series->service, entry.value);
  }
  return load;
}

// A quarter of the room is kept from the program's metrics, for services that are added later.
void series_feed::take(series_identity series, const reading& now, time_point clock) {
  auto found = records_.find(series.name);
  if (found == records_.end()) {
    const auto room = static_cast<std::size_t>(deps_.settings.max_series);
    const bool is_watched = series.kind == signal::watched;
    if (records_.size() >= room || (is_watched && watched_count_ >= room - room / 4) ||
        series.name.size() > max_name_bytes) {
      ++unwatched_;
      return;
    }
    if (is_watched) ++watched_count_;
    const auto identity = std::make_shared<const series_identity>(std::move(series));
    const std::size_t shard_index = std::hash<std::string>()(identity->name) % deps_.shards.size();
    found = records_
                .emplace(identity->name,
                         record{.series = identity, .shard_index = shard_index, .save_time = clock})
                .first;
  }
  record& entry = found->second;
  entry.value = value_between(entry.last, now, clock - entry.read_time);
  entry.last = now;
  entry.read_time = clock;
}

void series_feed::empty_inbox() {
  const std::lock_guard hold(inbox_->lock);
  for (const std::string& name : std::exchange(inbox_->unknown, {})) {
    if (const auto found = records_.find(name); found != records_.end())
      found->second.is_started = false;
  }
  for (auto& [name, state] : std::exchange(inbox_->saved, {})) unwritten_[name] = std::move(state);
}

// While the store is down, series learn from nothing. When it is back, they go on from what it has.
void series_feed::read_index(time_point clock) {
  if (!deps_.table || stored_ || clock < next_index_read_) return;
  next_index_read_ = clock + index_pause_steps * deps_.settings.step;
  auto names = deps_.table->names();
  if (!names) return report("anomalies_not_restored", names.error());
  if (names->contains(relations_name)) {
    auto relations = read_state(*deps_.table, relations_name);
    if (!relations) return report("anomalies_not_restored", relations.error());
    stored_relations_ = std::make_shared<const std::string>(*std::move(relations));
  }
  for (auto& [name, entry] : records_) entry.is_started &= !names->contains(name);
  stored_ = *std::move(names);
}

// Returns no bytes if there is nothing to go on from.
result<std::string> series_feed::read_state(const learned_table& table,
                                            const std::string& name) const {
  auto state = table.read(name);
  if (!state) return state.error();
  if (*state == std::string())
    log_unusable(deps_.log, name, "the learned state is empty; it must be learned again");
  return (*std::move(state)).value_or(std::string());
}

// Returns `nullopt` if the series has to wait for a later step.
std::optional<std::string> series_feed::start_of(record& entry, std::size_t& reads_left) {
  entry.points = 0;
  entry.is_trained = false;
  if (!deps_.table || !stored_ || !stored_->contains(entry.series->name)) return std::string();
  if (reads_left == 0) return std::nullopt;
  --reads_left;
  auto state = read_state(*deps_.table, entry.series->name);
  if (!state) {
    report("anomalies_not_restored", state.error());
    stored_.reset();
    return std::string();
  }
  entry.is_trained = !state->empty();
  return *std::move(state);
}

void series_feed::forget_vanished(time_point clock, std::vector<shard_batch>& batches) {
  std::erase_if(records_, [&](const auto& each) {
    const auto& [name, entry] = each;
    if (clock - entry.read_time <= forget_after_steps * deps_.settings.step) return false;
    batches[entry.shard_index].forget.push_back(name);
    if (entry.series->kind == signal::watched) --watched_count_;
    return true;
  });
}

// Full batches are sent, and the rest stays in `batches`.
void series_feed::send_points(std::vector<shard_batch>& batches, time_point clock) {
  std::size_t reads_left = min_store_calls_in_step;
  for (auto& [name, entry] : records_) {
    if (!std::isfinite(entry.value)) continue;
    series_point point{entry.series, entry.value};
    if (!entry.is_started) point.start = start_of(entry, reads_left);
    if (!entry.is_started && !point.start) continue;
    entry.is_started = true;
    entry.is_trained |= ++entry.points >= series_monitor::warm_up_points;
    shard_batch& batch = batches[entry.shard_index];
    batch.points.push_back(std::move(point));
    if (batch.points.size() == points_in_batch)
      send(entry.shard_index, std::exchange(batch, {.time = batch.time}), clock);
  }
}

related_points series_feed::related() const {
  related_points out{.saved = stored_relations_};
  for (const signal kind : {signal::rate, signal::watched}) {
    for (const auto& [name, entry] : records_) {
      if (entry.series->kind != kind || out.series.size() == relation_monitor::max_series) continue;
      out.series.push_back(entry.series);
      out.values.push_back(entry.value);
    }
  }
  return out;
}

// Nothing is saved before the store was read: it would replace weeks by minutes.
void series_feed::plan_saves(time_point clock, std::vector<shard_batch>& batches) {
  if (!stored_) return;
  const anomalies_settings& settings = deps_.settings;
  const auto steps =
      static_cast<std::size_t>(std::max<std::int64_t>(settings.save_every / settings.step, 1));
  std::size_t saves_left = std::max(min_store_calls_in_step, records_.size() / steps + 1);
  const std::vector<series_ptr> related_series = batches.front().related.series;
  for (auto& [name, entry] : records_) {
    if (!entry.is_trained || entry.points == 0 || clock - entry.save_time < settings.save_every)
      continue;
    if (saves_left-- == 0) return;
    entry.points = 0;
    entry.save_time = clock;
    if (!related_series.empty() && related_series.front() == entry.series)
      batches.front().save.push_back(relations_name);
    shard_batch& batch = batches[entry.shard_index];
    batch.save.push_back(name);
    if (batch.save.size() >= saves_in_batch)
      send(entry.shard_index, std::exchange(batch, {.time = batch.time}), clock);
  }
}

void series_feed::send(std::size_t shard_index, shard_batch batch, time_point clock) const {
  if (batch.points.empty() && batch.forget.empty() && batch.save.empty() &&
      batch.related.series.size() < 2) {
    return;
  }
  const moment time = batch.time;
  const log_context untraced{{}, {.low = 1, .position = trace_position::untraced()}};
  deps_.shards[shard_index].call(
      std::move(batch), clock + std::max<duration>(deps_.settings.step, std::chrono::seconds(10)),
      untraced,
      [time, book = deps_.book, counters = deps_.counters, log = deps_.log,
       received = inbox_](result<shard_findings> findings) {
        if (!findings) {
          ++counters->lost_batches;
          return;
        }
        book->add(time, *findings);
        for (const auto& [name, problem] : findings->damaged) log_unusable(log, name, problem.text);
        const std::lock_guard hold(received->lock);
        std::ranges::move(findings->unknown, std::back_inserter(received->unknown));
        for (auto& [name, state] : findings->saved) received->saved[name] = std::move(state);
      });
}

void series_feed::collect_all(time_point until) {
  empty_inbox();
  if (!stored_) return;
  std::vector<std::vector<std::string>> names(deps_.shards.size());
  for (const auto& [name, entry] : records_) {
    if (entry.is_trained && entry.points > 0) names[entry.shard_index].push_back(name);
  }
  if (std::ranges::all_of(names, &std::vector<std::string>::empty)) return;
  names.front().push_back(relations_name);
  for (std::size_t index = 0; index < names.size(); ++index) {
    const shard_service& target = deps_.shards[index];
    auto findings = target.call({.save = std::move(names[index])}, until - target.client()->now());
    if (!findings) return report("anomalies_not_saved", findings.error());
    for (auto& [name, state] : findings->saved) unwritten_[name] = std::move(state);
  }
}

// What the store does not take is dropped, because the next save has more.
void series_feed::write() {
  if (!deps_.table || unwritten_.empty()) return;
  if (stored_) {
    for (const auto& [name, state] : unwritten_) stored_->insert(name);
    // Names that come and go would add up.
    if (stored_->size() > 2 * static_cast<std::size_t>(deps_.settings.max_series))
      std::erase_if(*stored_, [&](const std::string& name) { return !records_.contains(name); });
  }
  if (const error problem = deps_.table->write(unwritten_)) report("anomalies_not_saved", problem);
  unwritten_.clear();
}

void series_feed::report(const char* event, const error& problem) const {
  ++deps_.counters->store_failures;
  deps_.log.warn(event, {{"reason", problem.text}});
}

}  // namespace troupe::anomalies

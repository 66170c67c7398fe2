#include "runtime/modules/detection/streams/stream_board.hpp"

namespace troupe::detection {

void stream_board::add_counts(const stream_counts& before, const stream_counts& now) {
  const std::lock_guard hold(lock_);
  counts_.records += now.records - before.records;
  counts_.messages += now.messages - before.messages;
  counts_.waiting_sets += now.waiting_sets - before.waiting_sets;
  for (std::size_t index = 0; index < now.losses.size(); ++index)
    counts_.losses[index] += now.losses[index] - before.losses[index];
  if (now.last_problem != before.last_problem) counts_.last_problem = now.last_problem;
  for (const auto& [name, current] : now.engines) {
    const engine_counts earlier =
        before.engines.contains(name) ? before.engines.at(name) : engine_counts{};
    engine_counts& sum = counts_.engines[name];
    sum.suspicions += current.suspicions - earlier.suspicions;
    sum.abstentions += current.abstentions - earlier.abstentions;
    if (current.last_error != earlier.last_error) sum.last_error = current.last_error;
  }
}

listed_incident* stream_board::find(const incident& content, const std::string& input) {
  const auto found = by_name_.find(input + content.id);
  return found == by_name_.end() ? nullptr : found->second;
}

void stream_board::open(listed_incident entry) {
  const std::lock_guard hold(lock_);
  listed_incident*& slot = by_name_[entry.input + entry.content.id];
  if (slot == nullptr) slot = &incidents_.emplace_front();
  *slot = std::move(entry);
  if (incidents_.size() <= max_incidents) return;
  by_name_.erase(incidents_.back().input + incidents_.back().content.id);
  incidents_.pop_back();
}

void stream_board::mark_alerted(const incident& alert, const std::string& input) {
  const std::lock_guard hold(lock_);
  if (listed_incident* const entry = find(alert, input)) entry->has_alerted = true;
}

bool stream_board::update(const incident& content, const std::string& input, bool is_open) {
  const std::lock_guard hold(lock_);
  listed_incident* const entry = find(content, input);
  if (entry == nullptr) return false;
  const bool has_grown = content.flows > entry->content.flows;
  entry->content = content;
  entry->is_open = is_open;
  return has_grown && entry->has_alerted;
}

void stream_board::forget(const erasure& request) {
  const std::lock_guard hold(lock_);
  by_name_.clear();
  for (listed_incident& entry : std::exchange(incidents_, {})) {
    if (request.removes(entry.content)) continue;
    listed_incident& kept = incidents_.emplace_back(std::move(entry));
    by_name_[kept.input + kept.content.id] = &kept;
  }
  counts_.last_problem.clear();
}

stream_counts stream_board::counts() const {
  const std::lock_guard hold(lock_);
  return counts_;
}

std::deque<listed_incident> stream_board::incidents() const {
  const std::lock_guard hold(lock_);
  return incidents_;
}

}  // namespace troupe::detection

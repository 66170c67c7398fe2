#include "runtime/apps/detection/streams/stream_board.hpp"

#include <algorithm>
#include <unordered_map>

namespace troupe::detection {
namespace {

void add_difference(stream_counts& total, const stream_counts& before, const stream_counts& now) {
  total.records += now.records - before.records;
  total.messages += now.messages - before.messages;
  total.waiting_sets += now.waiting_sets - before.waiting_sets;
  for (std::size_t index = 0; index < now.losses.size(); ++index)
    total.losses[index] += now.losses[index] - before.losses[index];
  if (now.last_problem != before.last_problem) total.last_problem = now.last_problem;
  for (const auto& [name, current] : now.engines) {
    const engine_counts earlier =
        before.engines.contains(name) ? before.engines.at(name) : engine_counts{};
    engine_counts& sum = total.engines[name];
    sum.suspicions += current.suspicions - earlier.suspicions;
    sum.abstentions += current.abstentions - earlier.abstentions;
    if (current.last_error != earlier.last_error) sum.last_error = current.last_error;
  }
}

auto find_entry(incident_list& entries, const incident& content, const std::string& input) {
  return std::ranges::find_if(entries, [&](const auto& entry) {
    return entry->content.id == content.id && entry->input == input;
  });
}

}  // namespace

void stream_board::add_counts(const stream_counts& before, const stream_counts& now) {
  counts_.update([&](stream_counts& total) { add_difference(total, before, now); });
}

void stream_board::open(listed_incident entry) {
  const auto added = std::make_shared<const listed_incident>(std::move(entry));
  incidents_.update([&](incident_list& entries) {
    const auto known = find_entry(entries, added->content, added->input);
    if (known != entries.end()) {
      *known = added;
      return;
    }
    if (entries.size() == max_incidents) entries.pop_back();
    entries.insert(entries.begin(), added);
  });
}

void stream_board::mark_alerted(const incident& alert, const std::string& input) {
  incidents_.update([&](incident_list& entries) {
    const auto known = find_entry(entries, alert, input);
    if (known == entries.end()) return;
    *known = std::make_shared<const listed_incident>(
        listed_incident{(*known)->content, input, (*known)->is_open, true});
  });
}

std::vector<const incident*> stream_board::update(std::span<const incident> contents,
                                                  const std::string& input, bool is_open) {
  std::vector<const incident*> grown;
  if (contents.empty()) return grown;
  std::unordered_map<std::string_view, const incident*> by_id;
  for (const incident& each : contents) by_id[each.id] = &each;
  incidents_.update([&](incident_list& entries) {
    for (auto& entry : entries) {
      const auto found = entry->input == input ? by_id.find(entry->content.id) : by_id.end();
      if (found == by_id.end()) continue;
      const incident& content = *found->second;
      if (entry->has_alerted && content.flows > entry->content.flows) grown.push_back(&content);
      entry = std::make_shared<const listed_incident>(
          listed_incident{content, input, is_open, entry->has_alerted});
    }
  });
  std::ranges::sort(grown);
  return grown;
}

void stream_board::forget(const erasure& request) {
  incidents_.update([&](incident_list& entries) {
    for (const auto& entry : std::exchange(entries, {})) {
      const auto redacted = std::make_shared<listed_incident>(*entry);
      if (!request.removes(redacted->content)) entries.push_back(redacted);
    }
  });
  counts_.update([](stream_counts& total) { total.last_problem.clear(); });
}

}  // namespace troupe::detection

#include "actors/apps/discovery/ingest/topic_table.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/apps/discovery/ingest/carriers/carrier.hpp"

namespace troupe::ingest {
namespace {

// Returns the layer once for each level that has a digit, with "+" for that level.
std::vector<std::string> patterns_of_topic(std::string_view layer) {
  std::vector<std::string> patterns;
  for (std::size_t begin = carriers::mqtt_layer.size() + 1; begin < layer.size();) {
    const std::size_t end = std::min(layer.find('/', begin), layer.size());
    if (layer.find_first_of("0123456789", begin) < end)
      patterns.push_back(concat({layer.substr(0, begin), "+", layer.substr(end)}));
    begin = end + 1;
  }
  return patterns;
}

}  // namespace

std::string topic_table::admit(std::string_view layer) {
  if (recurs_.contains(layer)) return std::string(layer);
  if (recurs_.size() >= max_topics) {
    if (std::string pattern = without_id(layer); !pattern.empty())
      return *used_patterns_.insert(std::move(pattern)).first;
    // Ids must not use up the room of the topics that come later.
    if (used_patterns_.empty() || recurs_.size() >= 2 * max_topics) return "MQTT, other topics";
  }
  recurs_.emplace(layer, false);
  for (const std::string& pattern : patterns_of_topic(layer)) ++single_topics_[pattern];
  return std::string(layer);
}

void topic_table::add_repeat(std::string_view layer) {
  const auto topic = recurs_.find(layer);
  if (topic == recurs_.end() || std::exchange(topic->second, true)) return;
  for (const std::string& pattern : patterns_of_topic(layer)) --single_topics_[pattern];
}

std::string topic_table::settled(std::string_view layer) const {
  const auto topic = recurs_.find(layer);
  const std::string pattern = topic == recurs_.end() || topic->second ? "" : without_id(layer);
  return pattern.empty() ? std::string(layer) : pattern;
}

std::string topic_table::without_id(std::string_view layer) const {
  std::string best;
  std::size_t best_count = min_ids - 1;
  for (const std::string& pattern : patterns_of_topic(layer)) {
    if (used_patterns_.contains(pattern)) return pattern;
    const auto counted = single_topics_.find(pattern);
    if (counted == single_topics_.end() || counted->second <= best_count) continue;
    best = pattern;
    best_count = counted->second;
  }
  return best;
}

}  // namespace troupe::ingest

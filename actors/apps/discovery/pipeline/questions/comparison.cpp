#include "actors/apps/discovery/pipeline/questions/comparison.hpp"

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/pipeline/questions/candidate_choice.hpp"
#include "actors/apps/discovery/pipeline/questions/candidate_search.hpp"

namespace troupe::questions {

void joined_recordings::add(const traffic_group& capture, std::size_t recording) {
  if (recording_of.empty())
    std::tie(group.name, group.l4, group.start_time) =
        std::tie(capture.name, capture.l4, capture.start_time);
  const auto elapsed = (group.messages.empty() ? message{} : group.messages.back()).since_start;
  for (auto message : capture.messages) {
    message.since_start += elapsed;
    message.offset += static_cast<std::uint32_t>(group.bytes.size());
    group.messages.push_back(message);
    recording_of.push_back(recording);
  }
  group.bytes.insert(group.bytes.end(), capture.bytes.begin(), capture.bytes.end());
  group.flows.resize(std::max(group.flows.size(), capture.flows.size()));
}

void comparison::add(std::size_t group, const joined_recordings& captures,
                     const parsed_traffic& traffic, const cancellation& is_cancelled) {
  if (captures.recording_of.empty()) return;
  const compared_group messages(recordings_, captures, traffic);
  found_candidates searched = search_candidates(messages, message_counts_, is_cancelled);
  restless_bytes_ += searched.restless_bytes;
  for (difference& found : choose_candidates(messages, std::move(searched.candidates))) {
    found.group = group;
    const auto is_same = [&](const difference& other) {
      return other.group == group && other.role == found.role &&
             other.field.offset == found.field.offset;
    };
    if (found.role.empty() || found.change.bits > 0)
      differences_.push_back(std::move(found));
    else if (std::ranges::none_of(set_aside_, is_same))
      set_aside_.push_back(std::move(found));
  }
}

std::vector<difference> comparison::ranking() const {
  std::vector<difference> ranked = differences_;
  std::ranges::stable_sort(ranked, {}, [](const auto& found) {
    return std::pair(-found.change.bits, found.field.width);
  });
  // What has followed the states back and forth is no rival: a state may show in several places.
  const auto rival_odds = [](const difference& found) {
    return found.change.returns >= 2 && found.change.bits >= 8 ? 0 : std::exp2(found.change.bits);
  };
  // Chance is a rival too, and the more so, the more bytes move by themselves.
  double others = 0.5 + static_cast<double>(restless_bytes_) / 8;
  for (const difference& found : ranked) others += rival_odds(found);
  for (difference& found : ranked) {
    const double odds = std::exp2(found.change.bits);
    found.score = odds / (odds + others - rival_odds(found));
    // Only a state that comes back tells an action from drift.
    if (found.change.may_drift && found.change.returns == 0)
      found.score = std::min(found.score, 0.5);
  }
  return ranked;
}

}  // namespace troupe::questions

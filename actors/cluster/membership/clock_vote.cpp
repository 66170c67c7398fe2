#include "actors/cluster/membership/clock_vote.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::cluster {
namespace {

bool agree(duration first, duration second) {
  return std::chrono::abs(first - second) <= wall_clock::tolerance;
}

bool has_majority(duration offset, const std::vector<duration>& votes) {
  return 2 * std::ranges::count_if(votes, [offset](duration vote) { return agree(vote, offset); }) >
         std::ssize(votes);
}

duration median_of(std::vector<duration> offsets) {
  const auto middle = offsets.begin() + std::ssize(offsets) / 2;
  std::ranges::nth_element(offsets, middle);
  return *middle;
}

std::string distance_text(duration ahead, std::string_view other) {
  return concat({"the clock of this host is ",
                 std::to_string(std::chrono::round<std::chrono::seconds>(abs(ahead)).count()),
                 ahead > duration{0} ? " s ahead of " : " s behind ", other,
                 "; synchronize all hosts with NTP"});
}

}  // namespace

duration offset_at(std::int64_t time_ms, time_point now) {
  constexpr std::int64_t max_ms = std::chrono::years(150) / std::chrono::milliseconds(1);
  return std::chrono::milliseconds(std::clamp<std::int64_t>(time_ms, -max_ms / 2, max_ms)) -
         now.time_since_epoch();
}

// A slow response is no evidence against this host.
void clock_vote::observe_database(std::int64_t time_ms, time_point before, time_point after) {
  database_ =
      std::clamp(system_, offset_at(time_ms, std::max(before, after)), offset_at(time_ms, before));
}

void clock_vote::observe_past(std::int64_t time_ms, time_point now) {
  lowest_possible_ = offset_at(time_ms, now) - wall_clock::tolerance;
}

void clock_vote::observe_peer(const std::string& name, const wire::Clock& clock, bool is_older,
                              time_point now) {
  peers_[name] = {offset_at(clock.system_ms(), now), offset_at(clock.time_ms(), now), is_older};
}

std::vector<duration> clock_vote::votes() const {
  std::vector<duration> all{system_};
  if (database_) all.push_back(*database_);
  for (const auto& [name, other] : peers_) all.push_back(other.system);
  return all;
}

bool clock_vote::apply_to(wall_clock& clock) {
  const std::vector<duration> all = votes();
  if (all.size() > 1) {
    for (const duration candidate : {clock.offset(), system_, median_of(all)}) {
      if (!has_majority(candidate, all)) continue;
      is_confirmed_ = true;
      trusted_ = candidate;
      return clock.correct(candidate, candidate);
    }
    if (is_confirmed_) return false;
  }
  return apply_without_majority(clock);
}

bool clock_vote::apply_without_majority(wall_clock& clock) {
  const auto unless_near = [&clock](duration offset) {
    return agree(offset, clock.offset()) ? clock.offset() : offset;
  };
  const auto follow = [&](duration offset) {
    const duration adopted = unless_near(offset);
    const duration earliest = std::min({adopted, system_, database_.value_or(system_)});
    return clock.correct(adopted, agree(earliest, clock.cautious_offset())
                                      ? std::min(adopted, clock.cautious_offset())
                                      : earliest);
  };
  for (const auto& [name, other] : peers_) {
    if (other.is_older) return follow(other.adopted);
  }
  if (database_) return follow(std::max(system_, *database_));
  const duration own = unless_near(system_);
  if (lowest_possible_ && trusted_ < *lowest_possible_ && own >= *lowest_possible_) trusted_ = own;
  return clock.correct(own, agree(trusted_, own) ? own : std::min(trusted_, own));
}

std::string clock_vote::problem() const {
  if (database_ && abs(system_ - *database_) > max_distance)
    return distance_text(system_ - *database_, "that of the database");
  std::vector<duration> far;
  for (const auto& [name, other] : peers_) {
    if (abs(system_ - other.system) > max_distance) far.push_back(other.system);
  }
  const std::size_t others = peers_.size() + (database_ ? 1 : 0);
  if (2 * far.size() <= others) return {};
  return distance_text(system_ - median_of(far), "those of most members");
}

}  // namespace troupe::cluster

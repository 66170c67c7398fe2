#include "actors/apps/discovery/pipeline/classifier/unknown_groups.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::classifier {
namespace {

constexpr std::size_t max_groups = 256;
constexpr std::size_t compared_bytes = 16;

// Points for what two flows share. docs/design/classifier.md, "Unknown flows", has the measurement.
constexpr int byte_points = 7;    // twice as many for the first four bytes
constexpr int filler_points = 1;  // for 00 and ff
constexpr int service_points = 35;
constexpr int min_points = 42;

int points_of(std::string_view a, std::string_view b) {
  int points = 0;
  for (std::size_t i = 0; i < std::min(a.size(), b.size()); ++i)
    if (a[i] == b[i])
      points += (a[i] == '\0' || a[i] == '\xff' ? filler_points : byte_points) * (i < 4 ? 2 : 1);
  return points;
}

int points_of(const unknown_group& a, const unknown_group& b) {
  if (a.l4 != b.l4) return 0;
  int points = 0;
  for (const auto& left : a.first_bytes)
    for (const auto& right : b.first_bytes) points = std::max(points, points_of(left, right));
  return points + (a.service == b.service ? service_points : 0);
}

}  // namespace

std::uint64_t unknown_groups::add(const flow_opening& opening, const std::string& service) {
  unknown_group flow{.flows = 1, .l4 = opening.l4, .service = service};
  for (const auto& segment : opening.segments)
    if (auto& bytes = flow.first_bytes[segment.dir == opening.segments[0].dir ? 0 : 1];
        bytes.empty())
      bytes = as_text(opening.payload(segment)).substr(0, compared_bytes);
  unknown_group* closest = nullptr;
  for (int best_points = min_points - 1; auto& group : groups_) {
    const int points = points_of(flow, group);
    if (points > best_points) closest = &group;
    best_points = std::max(best_points, points);
  }
  if (closest != nullptr) {
    ++closest->flows;
    return closest->number;
  }
  if (groups_.size() == max_groups)
    groups_.erase(std::ranges::min_element(groups_, {}, &unknown_group::flows));
  flow.number = ++last_number_;
  groups_.push_back(std::move(flow));
  return last_number_;
}

std::vector<unknown_group> unknown_groups::largest_first() const {
  auto sorted = groups_;
  std::ranges::stable_sort(sorted, std::ranges::greater{}, &unknown_group::flows);
  return sorted;
}

}  // namespace troupe::classifier

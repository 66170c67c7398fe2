#pragma once

#include "actors/apps/detection/story_book.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"

namespace troupe::detection {

/// Ranks the hosts of all running streams together. It returns `unavailable` if one stays busy.
[[nodiscard]] inline result<hunt_result> hunt_in(const stream_list& streams,
                                                 const hunt_query& query) {
  result<std::vector<hunt_result>> parts = collect_from(
      streams, [&](const flow_stream& stream) { return stream.flows().stories().hunt(query); });
  if (!parts) return parts.error();
  hunt_result sum;
  for (hunt_result& part : *parts) merge_stories(sum, std::move(part), query);
  return sum;
}

}  // namespace troupe::detection

#pragma once

#include "actors/detection/story_book.hpp"
#include "runtime/modules/detection/streams/flow_stream.hpp"

namespace troupe::detection {

/// Ranks the hosts of all running streams together. It returns `unavailable` if one stays busy.
[[nodiscard]] inline result<hunt_result> hunt_in(stream_list& streams, const hunt_query& query) {
  hunt_result sum;
  const error problem = streams.for_each([&](flow_stream& stream) {
    return stream.inspect(
        [&](const pipeline& flows) { merge_stories(sum, flows.stories().hunt(query), query); });
  });
  if (problem) return problem;
  return sum;
}

}  // namespace troupe::detection

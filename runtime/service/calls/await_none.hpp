#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <initializer_list>

#include "runtime/service/calls/open_request_count.hpp"
#include "runtime/service/service_host.hpp"

namespace troupe::detail {

/// Blocks until all counts are zero together, or `until` is reached. Work may pass from any of them to any other.
inline void await_none(service_host& host, std::initializer_list<open_request_count*> counts,
                       time_point until) {
  const auto is_done = [counts] {
    return std::ranges::all_of(counts,
                               [](const open_request_count* count) { return count->value() == 0; });
  };
  const time_point end = host.prepare_wait(is_done, until);
  do {
    for (open_request_count* const count : counts) {
      if (!count->wait_for_none(end)) return;
    }
  } while (!is_done() && host.now() < until);
}

}  // namespace troupe::detail

#pragma once

#include <troupe/module/router.hpp>

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/worker/worker_lane.hpp"

namespace troupe::detail {

/// What the lanes of one service take from its options.
struct lane_options {
  routing::span_target spans;
  bool is_blocking = false;
  bool times_all_messages = false;
  /// A slower success is left to the router, for the objective, the breaker and ejection.
  duration max_quick_time{0};
  /// While a worker has so many suspended requests, a further one needs a permit,
  std::size_t max_suspended = 0;
  /// and with so many, any message does.
  std::size_t max_open = SIZE_MAX;

  /// `frees_slots` is that of `call_protection`.
  [[nodiscard]] static lane_options of(const service_options& options, bool frees_slots,
                                       routing::span_target spans);
};

/// The lane of one incarnation of a worker: it takes ready keys from the scheduler, and runs their messages without the router.
[[nodiscard]] std::shared_ptr<worker_lane> make_key_lane(std::shared_ptr<local_keys> keys,
                                                         lane_slot& slot, lane_options options);

}  // namespace troupe::detail

#pragma once

#include <troupe/module/router.hpp>
#include <troupe/service_options.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>

#include "runtime/node/fatal_signal.hpp"
#include "runtime/service/service_host.hpp"
#include "runtime/service/worker/request_screen.hpp"
#include "runtime/service/worker/task_scope.hpp"
#include "runtime/service/worker/worker_queue.hpp"

namespace troupe::detail {

/// What the lanes of one service take from its options.
struct lane_options {
  routing::span_target spans;
  bool is_blocking = false;
  bool times_all_messages = false;
  bool repeats_begun_requests = false;
  /// A slower success is left to the router, for the objective, the breaker and ejection.
  duration max_quick_time{0};
  /// While a lane has so many suspended requests, a further one needs a permit,
  std::size_t max_suspended = 0;
  /// and while its worker has so many, any message does.
  std::size_t max_open = SIZE_MAX;

  /// `frees_slots` is that of `call_protection`.
  [[nodiscard]] static lane_options of(const service_options& options, bool frees_slots,
                                       routing::span_target spans);
};

/// What a lane and its turns take from one incarnation of a worker. It may outlive that worker and its node.
struct lane_setup {
  lane_options options;
  std::shared_ptr<service_host> host;
  std::shared_ptr<worker_queue> queue;
  std::shared_ptr<const task_scope> scope;       // Each turn has a copy of what never changes.
  std::shared_ptr<const request_screen> screen;  // may be null
  shared_attributes as_caller;  // It has no owner, so that no call counts references.
  code_site site;
  std::uint64_t seed = 0;
};

}  // namespace troupe::detail

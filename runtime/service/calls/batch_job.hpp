#pragma once

#include <troupe/handler.hpp>
#include <troupe/service_options.hpp>

#include <memory>
#include <vector>

#include "runtime/service/calls/service_job.hpp"

namespace troupe::detail {

/// In a service with batches, the `request` of every job that reaches a worker is one of these. That job has the
/// ids and the deadline of the member whose deadline is the latest. The value of its response is `any_results`,
/// one for each member. An error goes to all members, and a crash splits them.
struct batch_job {
  std::vector<std::shared_ptr<const service_job>> members;
};

/// How many requests one worker may have at a time.
[[nodiscard]] inline std::uint32_t requests_per_worker(const service_options& options) {
  if (options.batch.max_size > 1) return options.batch.max_size;
  return options.blocking ? 1 : options.max_concurrent();
}

/// Returns a worker that takes a `batch_job` and calls `handle_batch` with the members that are still wanted.
/// `marks_errors` applies `from_handler`. For a child process, its node does that.
[[nodiscard]] std::unique_ptr<any_worker> unpack_batches(std::unique_ptr<any_worker> worker,
                                                         bool marks_errors = false);

}  // namespace troupe::detail

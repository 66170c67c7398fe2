#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/module/caf.hpp>

#include <cstdint>
#include <stop_token>
#include <vector>

#include "messages/discovery/stage_list.hpp"

namespace troupe {

/// One job for the pipeline: run `stages`, in this order, on `input` and the results in `so_far`.
/// Running a job twice does no harm.
struct stage_job {
  request_id id;
  trace_id trace;
  time_point deadline;
  content_hash content;  // work_hash of the input and these stages
  stage_list stages;
  quality_mode mode = quality_mode::balanced;
  validation_level level = validation_level::standard;
  std::uint64_t seed = 0;
  std::stop_token stop;        // signalled when the coordinator needs the best result so far
  duration predicted_cost{0};  // decides where the job runs: cheap jobs stay on the pool
  traffic_group_ptr input;
  findings so_far;
  bool hedge = false;  // may run on a second worker too if the first one is slow
  detail::shared_attributes attributes = {};
};

/// The outcome of one stage of a job.
struct stage_run {
  stage_id stage = stage_id::statistics;
  duration elapsed{0};
  bool cut_short = false;
  troupe::error error;  // none: the stage added its result to the findings
  bool is_measured = true;  // false in the response of an interceptor
};

/// The response to a job: `found` is `so_far` plus the results of these stages, and `runs` has one
/// entry for each stage of the job.
struct stage_response {
  findings found;
  std::vector<stage_run> runs;
  content_hash content;  // the same as in the job
};

/// Returns whether `response` is a response to `job` at all. Callers check this and ignore other
/// responses.
[[nodiscard]] inline bool belongs_to(const stage_response& response,
                                     const stage_job& job) noexcept {
  return response.content == job.content;
}

using stage_actor = caf::typed_actor<caf::replies_to<stage_job>::with<stage_response>>;

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::stage_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::stage_response)

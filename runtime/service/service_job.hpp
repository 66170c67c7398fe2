#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/module/router.hpp>
#include <troupe/worker.hpp>

#include <atomic>
#include <functional>

namespace troupe::detail {

/// When a worker has begun an attempt. The router reads it for the span, also if no response comes.
class start_mark {
 public:
  start_mark() = default;
  start_mark(const start_mark& /*of_other_attempt*/) noexcept {}
  start_mark& operator=(const start_mark& /*of_other_attempt*/) noexcept { return *this; }
  ~start_mark() = default;

  void set(time_point now) const noexcept { time_.store(now, std::memory_order_relaxed); }
  [[nodiscard]] time_point get() const noexcept { return time_.load(std::memory_order_relaxed); }

 private:
  mutable std::atomic<time_point> time_ = time_point::max();
};

/// A request to a service, on its way through the router to a worker.
struct service_job {
  request_id id;
  trace_id trace;
  time_point deadline;
  duration cost{0};
  content_hash content = {};  // of the work, see `work_id_of`; empty if it is not known
  bool hedge = false;         // may run on a second worker too if the first one is slow
  any_value request;
  shared_attributes attributes = {};
  std::optional<time_point> sent = {};  // only if it may be traced
  start_mark begun = {};
};

struct service_response {
  any_value request;  // the same as in the job
  any_value value;
};

[[nodiscard]] inline bool belongs_to(const service_response& response,
                                     const service_job& job) noexcept {
  return response.request == job.request;
}

/// A function that a worker calls between two requests.
struct posted_function {
  std::function<void()> call;
  std::uint64_t open_request_key = 0;  // of the request that it belongs to
};

/// The response to an earlier request of a worker.
struct finished_request {
  std::uint64_t key = 0;
  any_value request;
  any_result response;
};

}  // namespace troupe::detail

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::service_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::service_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::posted_function)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::finished_request)

namespace troupe::routing {

template <>
struct routing_traits<detail::service_job> {
  static constexpr const char* name = "service_router";
  [[nodiscard]] static job_spec spec_of(const detail::service_job& job) {
    return {.id = job.id,
            .cost = job.cost,
            .deadline = job.deadline,
            .content = job.content,
            .hedge = job.hedge};
  }
  [[nodiscard]] static detail::call_content content_of(const detail::service_job& job) {
    return {.request = job.request,
            .trace = job.trace,
            .attributes = job.attributes,
            .is_internal = job.request == nullptr};
  }
  [[nodiscard]] static trace_id& trace_of(detail::service_job& job) {
    job.begun.set(time_point::max());  // The router changes the trace for each attempt.
    return job.trace;
  }
  [[nodiscard]] static detail::job_trace times_of(const detail::service_job& job) {
    return {job.trace, job.sent, job.begun.get()};
  }
  [[nodiscard]] static detail::any_value value_of(const detail::service_response& response) {
    return response.value;
  }
  [[nodiscard]] static detail::service_response answer_of(const detail::service_job& job,
                                                          detail::any_value value) {
    return {job.request, std::move(value)};
  }
};

}  // namespace troupe::routing

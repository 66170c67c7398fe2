#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/worker.hpp>

#include <atomic>
#include <functional>

namespace troupe::detail {

/// A request to a service, on its way to a worker.
struct service_job {
  request_id id;
  trace_id trace;
  time_point deadline;
  duration cost{0};
  content_hash content = {};  // of the work, see `work_id_of`; empty if it is not known
  bool hedge = false;         // may run on a second worker too if the first one is slow
  bool is_batch = false;      // `request` is a `batch_job`
  any_value request;
  shared_attributes attributes = {};
  time_point sent = {};
  // When the worker has begun a traced attempt. The router reads it, also if no response comes.
  std::shared_ptr<std::atomic<time_point>> begun = {};
  call_origin origin = {};
};

struct service_response {
  any_value request;  // the same as in the job
  any_value value;
};

/// A call from its start until its caller has the response.
class service_call : public interface {
 public:
  /// `make` returns the job, which is then made in place.
  template <std::invocable Make>
  explicit service_call(Make make) : job(make()) {}

  /// Is called exactly once.
  virtual void respond(any_result&& response) = 0;

  service_job job;
  // The thread that routes sets these if a worker was free, and no interceptor has seen the call.
  bool has_bypassed = false;
  time_point routed;
  breaker_permit permit = {};
};

/// Tells a worker or a router to look at its `dispatcher`.
using wake_atom = caf::atom_constant<caf::atom("wake")>;

/// A function that a worker calls between two requests.
struct posted_function {
  std::function<void()> call;
  std::uint64_t open_request_key = 0;  // of the request that it belongs to
  std::shared_ptr<void> kept = {};     // what `call` points at, if it is too small to own that
};

/// The response to an earlier request of a worker.
struct finished_request {
  finished_request(std::uint64_t its_key, any_result&& outcome)
      : key(its_key), response(std::move(outcome)) {}

  std::uint64_t key;
  any_result response;
};

}  // namespace troupe::detail

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::service_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::service_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::detail::posted_function)

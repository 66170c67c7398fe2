#pragma once

#include <algorithm>

#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/calls/keyed_work.hpp"

namespace troupe::detail {

/// Where a chaos test reaches one incarnation of a worker, without a change to the path of its calls. Workers in
/// production have none. Only the thread of the worker calls it.
class worker_seam : public interface {
 public:
  /// An error is the response, and the handler does not run. An exception counts as one of the handler.
  [[nodiscard]] virtual error before_handler(const service_job& job, time_point now) = 0;
  /// No handler has run after all, because the job has met a singleton without its lease.
  virtual void note_declined(const service_job& /*job*/) {}
  /// May throw as well.
  virtual void after_handler() {}
  /// A simulated handler returns at once, and its time passes afterwards. Until then the worker gets no message.
  [[nodiscard]] virtual bool owes_time() const { return false; }
};

/// The upper half of the trace id of a request that the fault `poison_request` has marked. The id follows a request
/// through retries, nodes and pipelines.
inline constexpr std::uint64_t poisoned_trace = 0xdead'dead'dead'deadULL;

[[nodiscard]] inline bool is_poisoned(const service_job& job) {
  if (!job.is_batch) return job.trace.high == poisoned_trace;
  return std::ranges::any_of(static_cast<const batch_job*>(job.request.get())->members,
                             [](const auto& one) { return one->trace.high == poisoned_trace; });
}

/// The key whose timer has sent this job, or null.
[[nodiscard]] inline const std::string* timed_key(const service_job& job) {
  const auto* const envelope = envelope_of<key_envelope>(job.request);
  return envelope != nullptr && envelope->is_timer ? envelope->name : nullptr;
}

}  // namespace troupe::detail

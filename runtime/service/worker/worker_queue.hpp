#pragma once

#include <troupe/module/dispatch.hpp>

#include <atomic>
#include <mutex>
#include <variant>
#include <vector>

#include "runtime/routing/worker_set.hpp"
#include "runtime/service/calls/service_job.hpp"
#include "runtime/service/worker/compute_gate.hpp"
#include "runtime/service/worker/worker_pace.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// Names an attempt, also over the restarts of its router.
struct attempt_ticket {
  routing::dispatch sent;
  std::uint64_t epoch = 0;
};

struct assigned_attempt {
  std::shared_ptr<const service_job> job;
  attempt_ticket ticket;
};

template <class Outcome>
struct ended_attempt {
  attempt_ticket ticket;
  Outcome outcome;
};

using routing_event = std::variant<std::shared_ptr<service_call>, ended_attempt<any_value>,
                                   ended_attempt<caf::error>, std::function<void()>>;

/// Where one incarnation of a worker meets its dispatcher.
struct alignas(64) worker_queue {  // It shares no cache line with that of a sibling.
  worker_queue(const worker_context& context, caf::actor_addr address, bool is_on_pool)
      : path(context.path),
        incarnation{context.incarnation},
        worker(std::move(address)),
        log(context.log),
        shares_thread(is_on_pool) {}

  /// Makes the worker take a turn. For any thread. The dispatcher passes its lock, which is then released.
  void wake(std::unique_lock<spin_lock>* hold = nullptr);
  /// If so, only urgent requests begin, so that a burst does not overflow the queues of the called services.
  [[nodiscard]] bool awaits_many_calls() const noexcept {
    constexpr std::uint32_t max_awaited_calls = 1000;
    return awaited_calls >= max_awaited_calls;
  }

  const std::string path;
  const incarnation_id incarnation;
  const caf::actor_addr worker;
  const logger log;
  const bool shares_thread;
  // These two are set before `add`. The function may be null. It schedules an idle worker without a message, and takes
  // the reference if so.
  bool can_skip = false;  // It heeds `skips_next`.
  void (*schedule)(caf::strong_actor_ptr& actor, caf::execution_unit& unit) = nullptr;

  std::atomic<std::size_t> suspended = 0;  // requests that it has begun, and responds to later
  std::atomic<bool> is_free = false;       // It has started, and runs no code of the program.
  std::atomic<bool> is_ejected = false;    // The worker is woken when this changes.
  std::atomic<bool> is_woken = false;      // The worker resets it before that turn.
  std::atomic<bool> is_needed =
      false;  // by the dispatcher. A worker with a lane asks it only then.
  std::atomic<bool> calls_came_first = false;  // It was woken for them, before any posted function.
  std::atomic<bool> is_replaced = false;       // see `worker_overlap`
  std::atomic<std::uint32_t> awaited_calls = 0;  // of its open requests
  worker_pace pace;
  compute_gate gate;

  // Only the worker's thread uses these.
  std::vector<assigned_attempt> taken = {};
  std::vector<routing_event> reports = {};
  ended_attempt<any_value> answer = {};  // If it has a value, it precedes the reports.
  time_point now = {};                   // empty if code of the program has run since this reading
  std::uint64_t through = UINT64_MAX;    // see `worker_pace`; with this value it is never busy
  std::uint64_t next = 0;   // the sequence of its next attempt, if that has left `taken`
  bool skips_next = false;  // after `exchange`: its next attempt was recalled
  bool is_quick = false;    // To wake another worker would cost more than to keep the next calls.

  // The dispatcher's lock guards these.
  std::vector<assigned_attempt> assigned = {};
  // It may have begun the attempts up to the first of these sequences, and must skip the others up to the second.
  std::uint64_t claimed = 0;
  std::uint64_t recalled = 0;
  routing::worker_index index = routing::no_worker;
  bool is_awake = false;
  bool has_ended = false;
};

/// Sends `wake_atom`.
void wake(caf::abstract_actor& actor);

}  // namespace troupe::detail

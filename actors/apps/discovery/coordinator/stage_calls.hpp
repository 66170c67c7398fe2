#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/apps/discovery/coordinator/discovery_run.hpp"
#include "actors/apps/discovery/coordinator/request_key.hpp"
#include "actors/apps/discovery/coordinator/stage_gate.hpp"

namespace troupe::discovery {

enum class call_phase : std::uint8_t { waiting, running, unresponsive };

/// A call to the first stage of a job.
struct stage_call {
  discovery_run::planned_job job;
  stage_gate::call_permit permit;
  call_phase phase = call_phase::waiting;
  std::stop_source stop = {};
  time_point stop_time = time_point::max();  // when `stop` is requested
};

/// The calls of one coordinator to one stage. Each request has at most one. Decides when a call
/// begins, when it is asked for its best result so far, whether the stage responds to it, and what
/// its outcome says about the stage. It sends nothing itself.
///
///   start --go---------------> begin --> running --> end
///     |                          ^          |         ^
///     +--wait--> waiting --------+          +--> unresponsive
///
/// A call can end in every state. The `gate` collects what is to be reported to the stage's circuit
/// breaker.
class stage_calls {
 public:
  using planned_job = discovery_run::planned_job;

  /// The requests whose waiting calls may begin, and those whose turn did not come in time.
  struct orders {
    std::vector<request_key> begin;
    std::vector<request_key> reject;

    friend bool operator==(const orders&, const orders&) = default;
  };

  struct ended_call {
    planned_job job;
    orders next;  // for the calls that waited behind it
  };

  explicit stage_calls(stage_gate gate) : gate_(std::move(gate)) {}

  /// Asks for permission to call the stage. After the verdict `go` the caller must `begin` the
  /// call. After `permit_needed` it must ask the breaker, and then use `start_with`.
  [[nodiscard]] stage_gate::decision start(request_key request, const planned_job& job,
                                           time_point deadline, time_point now);
  [[nodiscard]] stage_gate::decision start_with(breaker_permit granted, request_key request,
                                                const planned_job& job, time_point deadline,
                                                time_point now);

  /// The job of this request is sent now. Throws `std::out_of_range` if there is no call. The
  /// reference is valid until the call ends.
  const stage_call& begin(request_key request, time_point now);

  /// Ends the call of a request and asks its workers to stop. `code` is `none` if the stage has
  /// answered, and `cancelled` if nobody waits for the answer any more. `work_time` is how long the
  /// stage worked on an answered call. Returns `nullopt` if there is no call.
  [[nodiscard]] std::optional<ended_call> end(request_key request, errc code, time_point now,
                                              std::optional<duration> work_time = std::nullopt);

  /// Sets when the call of a request is asked for its best result so far. Returns whether that is
  /// still to be done.
  bool set_stop_time(request_key request, time_point stop_time);
  /// Asks the calls whose stop time has come for their best results. Returns the next stop time;
  /// `time_point::max()` if there is none.
  time_point stop_due_calls(time_point now);

  /// Finds the calls to which the stage does not respond and reports them to the breaker, long
  /// before the deadlines of their requests. `shedding` is explained at
  /// `stage_gate::is_unresponsive`. Returns when to look again;
  /// `time_point::max()` if there are no calls.
  time_point find_unresponsive(bool shedding, time_point now);
  /// The requests whose calls were found to be unresponsive.
  [[nodiscard]] std::vector<request_key> unresponsive_requests() const;

  /// What the other coordinators should know. The cost of a call that has ended is included until the
  /// next `find_unresponsive`.
  [[nodiscard]] stage_activity activity() const { return {gate_.last_answered(), max_cost_}; }

  /// Applies changes to the waiting calls that only depend on time.
  [[nodiscard]] orders tick(time_point now) { return orders_for(gate_.tick(now)); }

  [[nodiscard]] std::size_t size() const noexcept { return calls_.size(); }
  [[nodiscard]] stage_gate& gate() noexcept { return gate_; }
  [[nodiscard]] const stage_gate& gate() const noexcept { return gate_; }

 private:
  void add(request_key request, const planned_job& job, const stage_gate::decision& decision);
  [[nodiscard]] call_outcome outcome_of(const stage_call& call, errc code, time_point now) const;
  [[nodiscard]] orders orders_for(const resilience::bulkhead::orders& slots);

  stage_gate gate_;
  std::unordered_map<request_key, stage_call> calls_;
  std::unordered_map<std::uint64_t, request_key> waiting_;  // by slot in the bulkhead
  duration max_cost_{0};
};

}  // namespace troupe::discovery

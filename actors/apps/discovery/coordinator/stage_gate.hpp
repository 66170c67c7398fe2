#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/discovery/findings.hpp>
#include <troupe/error.hpp>
#include <troupe/resilience/bulkhead.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "actors/apps/discovery/coordinator/stage_activity.hpp"

namespace troupe::discovery {

/// Decides which calls of one coordinator to one stage may start. It holds a copy of the state of
/// the stage's circuit breaker and a bulkhead for the coordinator's own calls. It makes no calls
/// itself.
///
///   enter --go-------------> call --> leave
///     |
///     +-----wait-----------> the bulkhead orders later: call or reject
///     |
///     +-----permit_needed--> ask the breaker for a permit --> enter_with --> go, wait or rejected
///     |
///     +-----rejected
///
/// While the breaker is closed, a call costs a comparison here and no message to the breaker. The
/// outcomes of calls are reported to it in batches (`take_samples`), or at once after a failure.
/// Each permit is returned exactly once (`take_returned_permits`), also if there was no call.
class stage_gate {
 public:
  enum class verdict : std::uint8_t { go, permit_needed, wait, rejected };

  /// Permission for one call.
  struct call_permit {
    resilience::bulkhead::permit slot;
    breaker_permit breaker;  // has only a generation if the breaker was not asked
    time_point began;
    duration expected{0};  // how long the call should take
  };

  struct decision {
    verdict result = verdict::rejected;
    call_permit permit;   // for `go` and `wait`
    troupe::error error;  // for `rejected`
  };

  /// A stage is unresponsive if it has answered nothing for `response_timeout`, and for eight times
  /// the predicted cost of its most expensive running call.
  stage_gate(stage_id stage, resilience::bulkhead::options limits,
             duration response_timeout = std::chrono::milliseconds(50));

  void update_breaker(const breaker_view& view) { breaker_ = view; }

  [[nodiscard]] decision enter(time_point deadline, time_point now);
  /// Like `enter`, after the breaker has granted this permit.
  [[nodiscard]] decision enter_with(breaker_permit granted, time_point deadline, time_point now);
  /// The breaker has granted a permit that nobody needs any more.
  void return_unused(const breaker_permit& permit);

  /// A call has ended, or a waiting one was withdrawn (its outcome is then
  /// `call_outcome::ignored`). `work_time` is how long the stage itself worked on an answered call;
  /// without it, the time since the call began counts. Returns the bulkhead's orders for the
  /// waiting calls.
  [[nodiscard]] resilience::bulkhead::orders leave(
      const call_permit& permit, call_outcome outcome, time_point now,
      std::optional<duration> work_time = std::nullopt);
  [[nodiscard]] resilience::bulkhead::orders tick(time_point now) { return bulkhead_.tick(now); }

  /// The outcomes that are to be reported to the breaker. `nullopt` if there are none, or if they
  /// can wait: none is a failure, they do not fill a batch, and `all` is not set.
  [[nodiscard]] std::optional<call_samples> take_samples(bool all);
  /// The permits that are to be returned to the breaker.
  [[nodiscard]] std::vector<permit_return> take_returned_permits() {
    return std::exchange(returned_permits_, {});
  }

  /// The outcome, for the breaker, of a call that was not answered before its deadline. It can only
  /// have failed if the stage has answered no call since this one began, and none for
  /// `response_timeout`. Otherwise the call waited behind others or began too late, which is
  /// overload and not a fault of the stage.
  [[nodiscard]] call_outcome outcome_of_timeout(const call_permit& permit, duration predicted,
                                                time_point now) const noexcept;

  /// Whether this call waits for an unresponsive stage (see the constructor); the time counts from
  /// the start of the call. `max_cost` is the predicted cost of the most expensive running call. A
  /// stage that has never answered is not called unresponsive; its calls wait for their deadlines.
  /// `shedding` means that requests are rejected because of overload, so the stage may only lack
  /// processor time. It must then have answered no call at all for ten times as long.
  [[nodiscard]] bool is_unresponsive(const call_permit& permit, duration max_cost, bool shedding,
                                     time_point now) const noexcept;
  /// Records for the breaker that a call is unresponsive, while the call goes on. This returns the
  /// permit of the breaker.
  void report_unresponsive(call_permit& permit, time_point now);
  /// The coordinator itself was held up until `now`. Responses that are missing from that time do
  /// not count against the stage.
  void note_pause(time_point now) noexcept { paused_until_ = now; }

  /// The answers and the costs of the other coordinators' calls count like those of the own calls.
  void update_others(const stage_activity& others) noexcept { others_ = others; }
  [[nodiscard]] time_point last_answered() const noexcept { return last_answered_; }

  /// The number of calls that have a place in the bulkhead or wait for one.
  [[nodiscard]] std::size_t open_calls() const noexcept {
    return bulkhead_.inside() + bulkhead_.waiting();
  }
  [[nodiscard]] duration response_timeout() const noexcept { return response_timeout_; }
  [[nodiscard]] bool is_closed() const noexcept {
    return breaker_.state == breaker_state::closed ||
           breaker_.state == breaker_state::forced_closed;
  }

 private:
  static constexpr std::size_t batch_size = 32;

  void record(const call_permit& permit, const call_sample& sample);
  [[nodiscard]] time_point last_answer_or_pause() const noexcept {
    return std::max({last_answered_, others_.last_answered, paused_until_});
  }

  stage_id stage_;
  duration response_timeout_;
  breaker_view breaker_;
  resilience::bulkhead bulkhead_;
  call_samples samples_;
  std::vector<permit_return> returned_permits_;
  bool urgent_ = false;
  time_point last_answered_ = time_point::min();
  stage_activity others_;
  time_point paused_until_ = time_point::min();
  time_point busy_since_ = time_point::min();  // calls have been running since, with short breaks
  std::optional<time_point> idle_since_;
};

/// The outcome, for the stage's breaker, of a call that ended with `code`. `elapsed` is the time
/// that the call had, `predicted` the time that it should have taken. A call that missed its
/// deadline has failed if it had at least 1 ms and twice the predicted time. Otherwise it is
/// ignored, as is a call that was rejected or whose input was at fault.
[[nodiscard]] call_outcome outcome_of(errc code, duration elapsed, duration predicted) noexcept;

}  // namespace troupe::discovery

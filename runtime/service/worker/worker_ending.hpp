#pragma once

#include <optional>
#include "runtime/service/worker/worker_screen.hpp"

namespace troupe::detail {

/// Decides when a worker that has failed ends, and when its successor may start.
///
///   serving -- drain --> draining -- make_way --> replaced
///
/// A worker that drains begins no request. It ends with its last open one, or at `due` unless it is replaced.
class worker_ending {
 public:
  worker_ending(service_worker_actor::pointer self, const worker_dependencies& deps,
                worker_queue& queue, worker_responses& responses, worker_screen& screen);

  [[nodiscard]] bool has_begun() const noexcept { return crash_.has_value(); }
  [[nodiscard]] time_point due() const noexcept { return drain_end_; }
  /// The first reason counts. Returns true if the worker lives on, and needs a timer for `due`.
  [[nodiscard]] bool drain(caf::error reason, duration max_time);
  /// Ends a worker that has failed and need not wait any more. Returns whether it has ended.
  bool end_if_due();

  /// Without this, `make_way` has no effect.
  void allow_overlap(const caf::actor_addr& supervisor) {
    if (overlap_) supervisor_ = supervisor;
  }
  [[nodiscard]] bool may_make_way() const noexcept { return static_cast<bool>(supervisor_); }
  void make_way();
  /// For a worker that was replaced, after the last code of the program.
  void leave_overlap() { overlap_->leave(); }
  [[nodiscard]] std::unique_lock<std::mutex> exclude_others() const {
    return overlap_ ? overlap_->exclude_others() : std::unique_lock<std::mutex>();
  }

  // A worker that is still ejected after a pause finishes its open requests and is restarted, since the fault may be in
  // its members. The pause is 1 s, and doubles with each such restart in a row, up to 30 s.
  [[nodiscard]] bool needs_restart() const noexcept {
    return queue_.is_ejected && !is_restart_planned_;
  }
  /// Returns the time for `restart_if_ejected`.
  [[nodiscard]] time_point plan_restart(time_point now);
  /// Returns what `drain` does.
  [[nodiscard]] bool restart_if_ejected();

 private:
  service_worker_actor::pointer self_;
  worker_queue& queue_;
  worker_responses& responses_;
  worker_screen& screen_;
  dispatcher* const calls_;
  const actor_clock time_;
  std::optional<caf::error> crash_;
  time_point drain_end_ = time_point::max();
  const std::shared_ptr<std::atomic<std::uint32_t>> ejections_;
  const time_point start_;
  bool is_restart_planned_ = false;
  const std::shared_ptr<worker_overlap> overlap_;
  caf::actor_addr supervisor_;      // null unless it may make way
  caf::strong_actor_ptr own_life_;  // once its supervisor has let go of it
};

}  // namespace troupe::detail

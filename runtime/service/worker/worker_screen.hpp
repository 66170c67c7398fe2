#pragma once

#include <map>
#include <utility>
#include "runtime/service/worker/worker_responses.hpp"
#include "runtime/service/worker/worker_seam.hpp"

namespace troupe::detail {

/// The way to a handler through the `request_screen` and the `worker_seam`. Only chaos tests and services with fatal
/// requests take it.
class worker_screen {
 public:
  worker_screen(service_worker_actor::pointer self, const worker_dependencies& deps,
                worker_queue& queue, worker_responses& responses);

  /// If not, a request may go to the handler directly.
  [[nodiscard]] bool is_active() const noexcept {
    return is_active_.load(std::memory_order_relaxed);
  }
  std::optional<any_result> handle(any_worker& worker, const service_job& job,
                                   call_context& context, time_point now,
                                   const any_worker::make_late_response& later);
  /// After an exception: whether it came before the handler.
  [[nodiscard]] bool take_seam_failure() noexcept { return std::exchange(is_in_seam_, false); }
  /// Runs later work under the mark of its open request.
  void run(std::uint64_t key, const std::function<void()>& work) {
    marks_.empty() ? work() : run_marked(key, work);
  }

  /// These two may be null.
  [[nodiscard]] worker_seam* seam() const noexcept { return seam_.get(); }
  [[nodiscard]] const std::shared_ptr<const request_screen>& quarantine() const noexcept {
    return screen_;
  }
  [[nodiscard]] bool has_seam() const noexcept { return seam_ != nullptr; }
  [[nodiscard]] bool owes_time() const { return seam_ && seam_->owes_time(); }
  /// Returns true if simulated work has to pass first. The worker then goes on with its next turn.
  bool pauses_for_cost();
  [[nodiscard]] bool is_pausing() const noexcept { return is_pausing_; }
  /// Returns when the pause began.
  time_point end_pause() noexcept {
    is_pausing_ = false;
    return pause_start_;
  }

 private:
  void run_marked(std::uint64_t key, const std::function<void()>& work);

  service_worker_actor::pointer self_;
  service_host& host_;
  worker_queue& queue_;
  worker_responses& responses_;
  const std::shared_ptr<worker_seam> seam_;             // may be null
  const std::shared_ptr<const request_screen> screen_;  // may be null
  const std::atomic<bool> has_seam_ = seam_ != nullptr;
  const std::atomic<bool>& is_active_ = seam_ || !screen_ ? has_seam_ : screen_->is_active();
  std::map<std::uint64_t, fatal_mark> marks_;  // of open requests, and of some that have ended
  bool is_in_seam_ = false;
  bool is_pausing_ = false;
  time_point pause_start_;
};

}  // namespace troupe::detail

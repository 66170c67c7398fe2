#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <atomic>

namespace troupe::detail {

class handler_runner;

/// The work of one incarnation of a worker that does not come from its router: the messages of keys in memory.
/// Only the thread of the worker calls it.
class worker_lane : public interface {
 public:
  /// What a worker may do before other actors get its thread. A lane subtracts for the time and the number of its messages.
  static constexpr int turn_budget = 4096;

  /// From now on it gets work, and wakes the worker for that.
  virtual void open(handler_runner& runner) = 0;
  /// Leaves its work to other lanes. It uses the runner no more. A second call has no effect.
  virtual void close() = 0;

  [[nodiscard]] bool has_work() const noexcept {
    return is_awake_ != nullptr && is_awake_->load(std::memory_order_relaxed);
  }
  /// Runs messages until none is ready, the budget is used up, or simulated time has to pass.
  virtual void run(int& /*budget*/) {}
  /// Follows each such time.
  virtual void end_pause() {}
  /// Whether a handler is suspended that this worker may resume.
  [[nodiscard]] virtual bool has_open_turns() const { return false; }
  /// Between these two the worker runs other code of the program, so keys had better go to other lanes.
  virtual void step_aside() {}
  virtual void step_back() noexcept {}

 protected:
  /// The flag is set while there may be work. Null: there is none.
  void watch_for_work(const std::atomic<bool>* flag) noexcept { is_awake_ = flag; }

 private:
  const std::atomic<bool>* is_awake_ = nullptr;
};

}  // namespace troupe::detail

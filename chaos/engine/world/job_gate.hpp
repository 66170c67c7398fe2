#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <functional>

#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::detail {
struct service_job;
}

namespace troupe::chaos {

/// The gate in front of a worker of a stage or service. It lets faults affect computations, not only
/// messages.
class job_gate : public interface {
 public:
  /// Takes over a job on its way to the worker. If `must_crash` is true, the worker's handler
  /// throws.
  virtual void accept(caf::mailbox_element_ptr job, bool must_crash) = 0;
  /// While the worker hangs, its responses are not delivered.
  virtual void hang(bool on) = 0;
  /// See `actor_controls`.
  virtual bool plant(process_defect /*defect*/, const std::function<void()>& /*on_effect*/) {
    return false;
  }
  virtual void unplant() {}
  virtual bool sicken(const std::optional<worker_sickness>& /*sickness*/) { return false; }
  /// Whether the next job must pass `accept`, also if no fault acts on it.
  [[nodiscard]] virtual bool needs_messages() const { return true; }

  /// Returns what a job does to this worker, if it is poisoned.
  using poison_test = std::function<std::optional<process_defect>(const detail::service_job&)>;
  /// An empty function also ends the hang of a poisoned job.
  virtual void test_for_poison(const poison_test& /*test*/) {}
  /// Shows a computation to the faults, and returns how long it then takes.
  using cost_filter = std::function<duration(duration cost)>;
  /// For gates that do not know their faults themselves.
  virtual void filter_costs(const cost_filter& /*filter*/) {}
};

}  // namespace troupe::chaos

#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "chaos/engine/simulator/simulated_worker.hpp"
#include "chaos/engine/world/job_gate.hpp"

namespace troupe::chaos {

/// The gate in front of a worker of a simulated service. While a fault makes the calls travel as messages, it passes
/// them on one at a time, and their responses when the `simulated_worker` is free again.
class service_gate final : public job_gate, public std::enable_shared_from_this<service_gate> {
 public:
  service_gate(simulation& simulation, const caf::actor& worker,
               std::shared_ptr<simulated_worker> work)
      : simulation_(simulation), worker_(worker.address()), work_(std::move(work)) {}

  void accept(caf::mailbox_element_ptr job, bool must_crash) override;
  void hang(bool on) override;
  bool plant(process_defect defect, const std::function<void()>& on_effect) override {
    return work_->plant(defect, on_effect);
  }
  void unplant() override { work_->unplant(); }
  bool sicken(const std::optional<worker_sickness>& sickness) override {
    work_->sicken(sickness);
    return true;
  }
  /// No call may overtake those that wait here.
  [[nodiscard]] bool needs_messages() const override { return hanging_ || !queue_.empty(); }
  void test_for_poison(const poison_test& test) override { work_->test_for_poison(test); }
  void filter_costs(const cost_filter& filter) override { work_->filter_costs(filter); }

 private:
  class response_channel;
  struct waiting_job {
    caf::mailbox_element_ptr message;
    bool must_crash = false;
  };

  void watch_worker();
  void start_next();
  void finish_handler();
  void on_worker_ended();
  void respond(caf::strong_actor_ptr requester, caf::mailbox_element_ptr response);

  simulation& simulation_;
  caf::actor_addr worker_;
  const std::shared_ptr<simulated_worker> work_;
  std::deque<waiting_job> queue_;
  bool handling_ = false;  // a handler runs, or its time has not passed yet
  bool watched_ = false;
  bool ended_ = false;
  bool hanging_ = false;
  std::vector<std::function<void()>> held_responses_;  // while the worker hangs
};

}  // namespace troupe::chaos

#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/world/job_gate.hpp"

namespace troupe::chaos {

/// The gate in front of a worker of a simulated service. It makes the work of the worker take the
/// virtual time that its handlers say: while the worker is busy, its requests wait, and its responses
/// follow when it is free again.
///
/// It also plays the end of an isolated worker's process, of which a simulation has none.
class service_gate final : public job_gate, public std::enable_shared_from_this<service_gate> {
 public:
  /// What ends the process of an isolated worker, as in `service_options`.
  struct process_limits {
    std::uint64_t max_memory_bytes = 0;
    duration max_run_time{0};
    duration hang_time{0};
  };

  /// `limits` is `nullopt` unless the worker is isolated.
  service_gate(simulation& simulation, const caf::actor& worker,
               std::optional<process_limits> limits = {});

  void accept(caf::mailbox_element_ptr job, bool must_crash) override;
  void hang(bool on) override;
  bool plant(process_defect defect, const std::function<void()>& on_effect) override;
  void unplant() override { planted_.reset(); }
  [[nodiscard]] bool takes_time() const override {
    return !has_run_ || busy_until_ != time_point{};
  }
  void filter_costs(const cost_filter& filter) override { filter_ = filter; }
  /// How long this work takes under the faults that are on.
  [[nodiscard]] duration with_faults(duration cost) const { return filter_ ? filter_(cost) : cost; }
  /// The running handler has worked for this long.
  void simulate_cost(duration cost);

 private:
  class response_channel;
  struct waiting_job {
    caf::mailbox_element_ptr message;
    bool must_crash = false;
  };
  struct planted_defect {
    process_defect defect;
    std::function<void()> on_effect;
  };

  void watch_worker();
  void start_next();
  void finish_handler();
  void end_process(caf::mailbox_element_ptr job);
  void on_worker_ended();
  void respond(caf::strong_actor_ptr requester, caf::mailbox_element_ptr response);

  simulation& simulation_;
  caf::actor_addr worker_;
  std::optional<process_limits> limits_;
  std::optional<planted_defect> planted_;
  cost_filter filter_;
  std::deque<waiting_job> queue_;
  time_point busy_until_;
  bool handling_ = false;  // a handler runs, or its time has not passed yet
  bool has_run_ = false;   // Only then is it known whether its handler has a cost.
  bool watched_ = false;
  bool ended_ = false;
  bool hanging_ = false;
  std::vector<std::function<void()>> held_responses_;  // while the worker hangs
};

}  // namespace troupe::chaos

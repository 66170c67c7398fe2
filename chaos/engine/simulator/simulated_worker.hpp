#pragma once

#include <troupe/service_options.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/world/job_gate.hpp"
#include "runtime/service/worker/worker_seam.hpp"

namespace troupe::chaos {

/// What ends the work of a real worker, from its `service_options`.
struct worker_limits {
  bool is_isolated = false;
  std::uint64_t max_memory_bytes = 0;
  duration max_run_time{0};
  duration hang_time{0};  // 0 for a worker that nothing replaces
  duration deadline{0};   // A process has this long for any work, however impatient its caller is.
  bool is_idempotent = false;

  [[nodiscard]] static worker_limits of(const service_options& options);
};

/// The time and the defects of one incarnation of a service's worker. Its handler returns at once. The worker then
/// stands still for the cost of that work, or until a limit would have ended its process or replaced its thread.
class simulated_worker final : public detail::worker_seam,
                               public std::enable_shared_from_this<simulated_worker> {
 public:
  simulated_worker(simulation& clock, node_controls& node, caf::actor_addr actor,
                   std::string branch, worker_limits limits)
      : clock_(clock),
        node_(node),
        actor_(std::move(actor)),
        branch_(std::move(branch)),
        limits_(limits) {}

  [[nodiscard]] error before_handler(const detail::service_job& job, time_point now) override;
  void note_declined(const detail::service_job& job) override {
    clock_.begun().forget(branch_, job);
  }
  void after_handler() override;
  [[nodiscard]] bool owes_time() const override { return clock_.is_held(actor_.id()); }

  /// The running handler has worked for this long, if no fault stretches that.
  void spend(duration cost);
  /// Calls `action` when the time of the work so far has passed.
  void when_free(std::function<void()> action);
  /// Its node has ended, so its work takes no more time.
  void abandon();

  // See `job_gate`.
  bool plant(process_defect defect, const std::function<void()>& on_effect);
  void unplant() { planted_.reset(); }
  void sicken(const std::optional<worker_sickness>& sickness) { sickness_ = sickness; }
  void test_for_poison(const job_gate::poison_test& test);
  void filter_costs(const job_gate::cost_filter& filter) { filter_ = filter; }

 private:
  struct planted_defect {
    process_defect defect;
    std::function<void()> on_effect;
  };

  [[nodiscard]] error inject_faults(const detail::service_job& job);
  [[nodiscard]] error suffer(process_defect defect);
  [[noreturn]] void end_process(time_point time, const char* reason);
  void stay_busy(time_point until);

  simulation& clock_;
  node_controls& node_;
  const caf::actor_addr actor_;
  const std::string branch_;  // of its service
  const worker_limits limits_;
  std::optional<planted_defect> planted_;
  std::optional<worker_sickness> sickness_;
  job_gate::poison_test poison_test_;
  job_gate::cost_filter filter_;
  std::vector<std::function<void()>> waiting_;  // see `when_free`
  time_point busy_until_;
  time_point deadline_;  // of the running handler
  time_point limit_;     // likewise
  bool is_abandoned_ = false;
};

}  // namespace troupe::chaos

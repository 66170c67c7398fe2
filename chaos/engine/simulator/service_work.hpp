#pragma once

#include <map>
#include <memory>
#include <stdexcept>

#include "chaos/engine/simulator/service_gate.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::chaos {

/// Connects the workers of the services of one node with their gates.
class service_work final : public detail::simulated_work {
 public:
  explicit service_work(simulation& simulation) : simulation_(&simulation) {}

  [[nodiscard]] std::shared_ptr<service_gate> add_gate(const std::string& path,
                                                       const caf::actor& worker) {
    std::erase_if(gates_, [](const auto& entry) { return entry.second.expired(); });
    auto gate = std::make_shared<service_gate>(*simulation_, worker,
                                               limits_[path.substr(0, path.rfind("/workers/"))]);
    gates_[worker.id()] = gate;
    return gate;
  }
  /// Handles of services may outlive the simulation. No worker does.
  void leave_simulation() noexcept { simulation_ = nullptr; }

  void note_workers(const std::string& branch, const service_options& options) override {
    limits_[branch].reset();
    if (!options.isolated) return;
    limits_[branch] = {options.isolation.max_memory_bytes, options.isolation.max_run_time,
                       options.hang_time};
  }
  void begin_request() override {
    if (simulation_->take_scheduled_crash()) throw std::runtime_error("injected crash");
  }
  void simulate_cost(duration cost) override {
    if (simulation_ == nullptr) return;
    const auto gate = gates_.find(simulation_->running_actor());
    const auto worker = gate == gates_.end() ? nullptr : gate->second.lock();
    if (worker) cost = worker->with_faults(cost);
    simulation_->compute(cost);
    if (worker) worker->simulate_cost(cost);
  }
  [[nodiscard]] error check_blocking() const override {
    if (simulation_ == nullptr || simulation_->running_actor() == 0) return {};
    return {errc::bad_input,
            "a handler cannot wait for a response in a simulation: pass a callback"};
  }
  [[nodiscard]] std::uint64_t memory_bytes() const override { return leaked_bytes_; }
  std::uint64_t leak(std::uint64_t bytes) noexcept { return leaked_bytes_ += bytes; }
  void free_all() noexcept { leaked_bytes_ = 0; }

 private:
  std::uint64_t leaked_bytes_ = 0;
  simulation* simulation_;
  std::map<std::string, std::optional<service_gate::process_limits>> limits_;  // by branch
  std::map<caf::actor_id, std::weak_ptr<service_gate>> gates_;  // of the running workers
};

}  // namespace troupe::chaos

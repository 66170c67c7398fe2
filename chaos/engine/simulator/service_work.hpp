#pragma once

#include <map>
#include <memory>
#include <stdexcept>

#include "chaos/engine/simulator/service_gate.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::chaos {

/// Gives the workers of the services of one node their `simulated_worker` and their gate.
class service_work final : public detail::simulated_work {
 public:
  service_work(simulation& simulation, node_controls& node)
      : simulation_(&simulation), node_(node) {}

  [[nodiscard]] std::shared_ptr<service_gate> add_gate(const std::string& path,
                                                       const caf::actor& worker) {
    return std::make_shared<service_gate>(*simulation_, worker, work_of(path, worker.address()));
  }
  [[nodiscard]] std::shared_ptr<detail::worker_seam> seam_of(
      const std::string& path, const caf::actor_addr& worker) override {
    return work_of(path, worker);
  }
  /// The node has ended.
  void abandon_workers() {
    for (const auto& [actor, weak] : workers_) {
      if (const auto worker = weak.lock()) worker->abandon();
    }
  }

  /// Handles of services may outlive the simulation. No worker does.
  void leave_simulation() noexcept { simulation_ = nullptr; }

  void note_workers(const std::string& branch, const service_options& options) override {
    limits_[branch] = worker_limits::of(options);
  }
  void note_new_call(request_id id, const trace_id& trace) override {
    if (simulation_ != nullptr) simulation_->begun().note_new_call(id, trace);
  }

  void simulate_cost(duration cost) override {
    if (simulation_ == nullptr) return;
    const auto found = workers_.find(simulation_->running_actor());
    const auto worker = found == workers_.end() ? nullptr : found->second.lock();
    worker ? worker->spend(cost) : simulation_->compute(cost);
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
  std::shared_ptr<simulated_worker> work_of(const std::string& path, const caf::actor_addr& actor) {
    if (auto known = workers_[actor.id()].lock()) return known;
    std::erase_if(workers_, [](const auto& entry) { return entry.second.expired(); });
    const std::string branch = path.substr(0, path.rfind("/workers/"));
    auto added =
        std::make_shared<simulated_worker>(*simulation_, node_, actor, branch, limits_[branch]);
    workers_[actor.id()] = added;
    return added;
  }

  std::uint64_t leaked_bytes_ = 0;
  simulation* simulation_;
  node_controls& node_;
  std::map<std::string, worker_limits> limits_;  // by branch
  std::map<caf::actor_id, std::weak_ptr<simulated_worker>> workers_;
};

}  // namespace troupe::chaos

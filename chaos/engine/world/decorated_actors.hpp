#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "chaos/engine/world/faulty_world.hpp"
#include "chaos/engine/world/job_gate.hpp"

namespace troupe::chaos {

/// The actors of all nodes, each with faults in front of it. The nodes pass every actor that they
/// start through `decorate`. Thread-safe in live runs.
class decorated_actors : public actor_controls {
 public:
  explicit decorated_actors(faulty_world& world) : world_(world) {}

  /// Returns the handle to publish instead of `spawned`. `gate` is null unless the actor is a
  /// worker. Throws std::runtime_error if a fault makes this start fail.
  [[nodiscard]] caf::actor decorate(fault_target target, const caf::actor& spawned,
                                    std::shared_ptr<job_gate> gate);

  /// The targets of all running actors, sorted by text.
  [[nodiscard]] std::vector<fault_target> targets() const;
  /// What running actors hold on behalf of requests, for example "n1/gateway/router still holds jobs".
  /// Only for simulations.
  [[nodiscard]] std::vector<std::string> held_resources() const;
  /// Kills all actors, also earlier incarnations that never ended.
  void kill_all();

  bool kill(const fault_target& target) override;
  bool hang(const fault_target& worker) override;
  void end_hangs() override;
  bool plant(const fault_target& worker, process_defect defect,
             const std::function<void()>& on_effect) override;
  void unplant(const fault_target& worker) override;
  bool sicken(const fault_target& worker, const std::optional<worker_sickness>& sickness) override;
  void poison(const std::optional<request_poison>& added) override;

 protected:
  [[nodiscard]] faulty_world& run() noexcept { return world_; }

 private:
  struct decorated_actor {
    fault_target target;
    caf::actor_addr address;
    std::shared_ptr<job_gate> gate;
  };

  void expose_to_poison(const decorated_actor& actor);

  faulty_world& world_;
  std::optional<request_poison> poison_;
  std::optional<std::string> poisoned_key_;
  std::map<std::string, decorated_actor> actors_;  // by fault_target::text()
  std::vector<caf::actor_addr> replaced_;  // earlier incarnations; they may have ended meanwhile
};

}  // namespace troupe::chaos

#pragma once

#include <troupe/module/request_id_generator.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "chaos/engine/simulator/node_clock.hpp"
#include "chaos/engine/simulator/service_gate.hpp"
#include "chaos/engine/world/decorated_actors.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::chaos {

/// What the nodes of a simulated program share.
struct service_node_environment {
  const options& settings;  // of each node
  std::uint64_t seed = 1;
  simulation& sim;
  faulty_world& world;
  decorated_actors& actors;
};

/// One node of a simulated program: the real supervision tree with the services of the program, and
/// a clock of its own. If it ends, it is started again with the same services.
class service_node final : public node_controls {
 public:
  service_node(std::uint32_t number, const service_node_environment& environment);
  ~service_node() override;

  [[nodiscard]] group& services() noexcept { return services_; }

  void start();
  /// Ends the tree in an orderly way and for good.
  void stop();
  [[nodiscard]] bool is_running() const noexcept { return static_cast<bool>(root_); }
  /// Requests to services of this node that have no response yet, as the node counts them.
  [[nodiscard]] std::uint64_t open_requests() const {
    return members_->environment().open_requests->value();
  }
  [[nodiscard]] const telemetry::metrics& metrics() const;

  bool crash(duration downtime) override;
  void restart() override;
  bool pause() override;
  void resume() override { environment_.sim.resume(number_); }
  [[nodiscard]] node_clock& clock() override { return *clock_; }

 private:
  class host;

  [[nodiscard]] supervision::tree_environment tree_environment();
  [[nodiscard]] caf::actor decorate(const std::string& path, const caf::actor& spawned);
  void record(const supervision::lifecycle_event& event, std::uint64_t start_number);
  void on_end(std::uint64_t start_number);

  const std::uint32_t number_;
  const service_node_environment environment_;
  const std::shared_ptr<node_clock> clock_;
  const std::shared_ptr<host> host_;
  const std::shared_ptr<detail::supervised_group> members_;
  group services_;
  supervision::supervisor root_;  // empty while the node is down
  std::uint64_t start_number_ = 0;
  duration restart_delay_{0};  // from its end to its next start
  bool stopping_ = false;
};

}  // namespace troupe::chaos

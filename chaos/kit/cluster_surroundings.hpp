#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/base/temporary_folder.hpp"
#include "chaos/engine/network/simulated_network.hpp"
#include "chaos/engine/simulator/simulation.hpp"
#include "chaos/engine/world/faulty_world.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::chaos {

/// The network, the databases and the servers around the nodes of a program, with the faults of their world.
class cluster_surroundings final : public database_controls, private timeline {
 public:
  cluster_surroundings(simulation& clock, faulty_world& world, std::uint64_t seed);
  ~cluster_surroundings() override { *alive_ = nullptr; }

  /// Makes the node a member of the cluster.
  [[nodiscard]] std::shared_ptr<detail::simulated_links> links_of(std::uint32_t node,
                                                                  const std::string& name);
  /// `spend` lets time pass for the handler that calls the store.
  [[nodiscard]] std::shared_ptr<detail::simulated_store> store_of(
      std::uint32_t node, duration timeout, std::function<void(duration)> spend,
      std::function<bool()> is_cut_off);
  /// The database that the members share.
  [[nodiscard]] std::string shared_file();
  [[nodiscard]] bool has_members() const noexcept { return !addresses_.empty(); }

  bool detach_standby() override;
  void promote_standby() override;
  bool step_wall_clock(std::uint32_t node, duration by) override;
  /// When the standby was detached and promoted, for each failover.
  [[nodiscard]] const std::vector<std::pair<time_point, time_point>>& lost_periods()
      const noexcept {
    return lost_periods_;
  }

  void serve(const std::string& url, simulated_server server);
  /// The path of the request is a whole URL.
  [[nodiscard]] simulated_response answer(std::uint32_t node, http_request request,
                                          rng& random) const;

 private:
  class node_links;
  class node_store;

  [[nodiscard]] time_point now() const noexcept override { return clock_.now(); }
  void after(duration delay, action work) override { clock_.call_after(delay, std::move(work)); }
  [[nodiscard]] std::optional<duration> transit(std::size_t from, std::size_t to);

  simulation& clock_;
  faulty_world& world_;
  rng random_;
  simulated_network network_;
  std::vector<std::string> addresses_;
  std::map<std::string, simulated_server, std::greater<>>
      servers_;  // A URL comes before its prefixes.
  std::optional<temporary_folder> folder_;
  void (*copy_database_)(const std::string& from, const std::string& to) = nullptr;
  std::optional<time_point> detached_since_;
  std::vector<std::pair<time_point, time_point>> lost_periods_;
  std::map<std::uint32_t, duration> clock_errors_;  // by node; 0 is the database
  // The program may keep its store after the simulation.
  const std::shared_ptr<cluster_surroundings*> alive_ =
      std::make_shared<cluster_surroundings*>(this);
};

}  // namespace troupe::chaos

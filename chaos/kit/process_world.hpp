#pragma once

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/kit/http_clients.hpp"
#include "chaos/kit/node_agent.hpp"
#include "chaos/live/child_world.hpp"
#include "chaos/live/loopback.hpp"
#include "runtime/node/agent_setup.hpp"

namespace troupe::chaos {

/// What the nodes of a live run execute, and what they call.
struct live_program {
  std::map<std::string, simulated_server> servers = {};  // see `workload_definition`
  // Any Troupe program with its arguments, whose nodes are then confined. Empty: this one, see `serve_live_node`.
  std::vector<std::string> command = {};
  duration start_time = std::chrono::minutes(1);
};

/// Nodes that are child processes with a `detail::fault_agent`. Their links to each other and to PostgreSQL pass
/// relays here, which hold bytes back for the faults. One thread does all.
class process_world final : public child_world, private actor_controls {
 public:
  /// The nodes keep their stores, logs and tokens in the folder.
  process_world(const scenario& played, std::uint64_t seed, std::filesystem::path folder,
                live_program program);
  ~process_world() override { destroy_nodes(); }

  /// See `simulation::request`.
  void request(const std::string& name, http_request sent, http_clients::callback done);
  /// Opens the page of a running node with the role operator.
  [[nodiscard]] std::string page_address(std::uint32_t number) const;
  /// For the case that this program is killed.
  void remove_on_exit(const std::filesystem::path& folder) {
    fault_watchdog().remove_on_exit(folder);
  }
  /// Returns false if a node is not ready after the `start_time`.
  [[nodiscard]] bool wait_until_ready();

  [[nodiscard]] const node_agent& agent(std::uint32_t number) const { return agents_.at(number); }
  [[nodiscard]] const std::optional<marked_arrival>& first_marked_arrival() const {
    return poison_.first_arrival;
  }
  [[nodiscard]] std::string shared_store_file() const { return folder_ / "store.sqlite"; }
  [[nodiscard]] std::string log_file(std::uint32_t number) const;

  /// Like `start`, but returns false if a node does not get ready.
  [[nodiscard]] bool try_start();
  /// Does nothing if they run already.
  void start() override;
  [[nodiscard]] open_jobs count_jobs() override { return {}; }
  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] run_clock& clock() noexcept override { return network_; }
  [[nodiscard]] actor_controls& actors() override { return *this; }

 private:
  using key_values = detail::agent_setup::key_values;

  bool kill(const fault_target& target) override {
    return agents_.at(target.node).kill(target.path);
  }
  bool plant(const fault_target& worker, process_defect defect,
             const std::function<void()>& on_effect) override {
    return agents_.at(worker.node).plant(worker.path, defect, on_effect);
  }
  void unplant(const fault_target& worker) override {
    agents_.at(worker.node).plant(worker.path, std::nullopt, {});
  }
  bool sicken(const fault_target& worker, const std::optional<worker_sickness>& sickness) override {
    return agents_.at(worker.node).sicken(worker.path, sickness);
  }
  void poison(const std::optional<request_poison>& added) override;

  [[nodiscard]] key_values place_node(std::uint32_t number,
                                      const std::vector<std::string>& link_ports);
  void add_node(const scenario& played, std::uint32_t number, key_values placement);
  [[nodiscard]] std::string relay_postgresql(std::uint32_t number, const std::string& connection);
  [[nodiscard]] std::string serve(std::uint32_t number, const simulated_server& server);
  [[nodiscard]] loopback::transit link_to(std::uint32_t to, std::uint32_t client_inode);
  void list_actors();

  loopback network_{loop()};
  const std::filesystem::path folder_;
  const live_program program_;
  std::map<std::string, std::string> tokens_;  // by the header that stands for it in a simulation
  bool has_links_ = false;
  rng server_random_;
  live_poison poison_;
  std::map<std::uint32_t, node_agent> agents_;
};

}  // namespace troupe::chaos

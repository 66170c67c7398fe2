#pragma once

#include <set>

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/kit/http_clients.hpp"
#include "chaos/live/child_node.hpp"
#include "chaos/live/live_world.hpp"
#include "chaos/live/loopback.hpp"

namespace troupe::chaos {

/// Nodes that are further processes of this program, see `serve_live_node`. Their links to each other and to
/// PostgreSQL pass relays here, which hold bytes back for the faults. One thread does all.
class process_world final : public live_world, private actor_controls, private store_controls {
 public:
  /// The nodes keep their stores, logs and tokens in the folder.
  process_world(const scenario& played, std::uint64_t seed, const std::filesystem::path& folder);
  ~process_world() override { faults().switch_all_off(); }

  /// See `simulation::request`.
  void request(const std::string& name, http_request sent, http_clients::callback done);
  /// Opens the page of a running node with the role operator.
  [[nodiscard]] std::string page_address(std::uint32_t number) const;
  /// For the case that this program is killed.
  void remove_on_exit(const std::filesystem::path& folder) {
    fault_watchdog().remove_on_exit(folder);
  }
  /// Returns false if a node is not ready after a minute.
  [[nodiscard]] bool wait_until_ready();

  void start() override;
  void stop() override;
  [[nodiscard]] std::size_t actors_running() override;
  [[nodiscard]] open_jobs count_jobs() override { return {}; }
  [[nodiscard]] std::vector<fault_target> existing_targets() const override;
  [[nodiscard]] run_clock& clock() noexcept override { return network_; }
  [[nodiscard]] node_controls& node(std::uint32_t number) override { return nodes_.at(number); }
  [[nodiscard]] actor_controls& actors() override { return *this; }
  [[nodiscard]] store_controls& store() override { return *this; }

 private:
  struct seen_actors {
    pid_t process = 0;
    std::map<std::string, std::uint64_t> starts = {};  // by path
    bool is_reading = false;
    std::set<std::string> isolated = {};  // the paths of these workers
  };

  bool kill(const fault_target& target) override;
  bool plant(const fault_target& worker, process_defect defect,
             const std::function<void()>& on_effect) override;
  void unplant(const fault_target& worker) override {
    order_fault(worker, "none", [] {});
  }
  void stall(std::function<void()> on_call) override { on_stalled_call_ = std::move(on_call); }
  void slow(std::function<duration()> call_time) override { call_time_ = std::move(call_time); }

  [[nodiscard]] std::string relay_postgresql(const std::string& connection);
  [[nodiscard]] loopback::transit link_to(std::uint32_t to, std::uint32_t client_inode);
  void order_fault(const fault_target& worker, const std::string& fault,
                   const std::function<void()>& on_effect);
  void read_actors();
  void note_actors(std::uint32_t number, const std::string& lines);

  loopback network_{loop()};
  child_environment environment_;
  std::map<std::string, std::string> tokens_;  // by the header that stands for it in a simulation
  bool has_links_ = false;
  std::function<void()> on_stalled_call_;
  std::function<duration()> call_time_;
  std::map<std::uint32_t, seen_actors> seen_;
  std::map<std::uint32_t, child_node> nodes_;
};

}  // namespace troupe::chaos

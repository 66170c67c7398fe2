#pragma once

#include <troupe/keeper.hpp>
#include <troupe/store_watch.hpp>

#include <atomic>
#include <variant>

#include "runtime/modules/rollouts/gate_table.hpp"
#include "runtime/modules/rollouts/rollout_tables.hpp"
#include "runtime/modules/rollouts/saved_gates.hpp"
#include "runtime/modules/rollouts/version_table.hpp"

namespace troupe::rollouts {

struct queued_reward {
  passed_reward reward;
  std::shared_ptr<const void> ticket;  // Its copies count the rewards that wait.
};
/// Report for the last time, and give the lease to another node.
struct leave_order {};

using keeper_message = std::variant<store_change, queued_reward, leave_order>;

/// Makes a node follow the plans and gates of the store. If the store cannot be used, the node keeps what it
/// has. All that goes on by itself is the work of `rollout_keeper`, which this class starts. Thread-safe.
class store_follower {
 public:
  static constexpr duration period = std::chrono::milliseconds(200);  // of the keeper

  struct dependencies {
    module_context node;
    durable_store store;
    version_table& versions;
    gate_table& gates;
    std::string gate_file;  // see `saved_gates`
    std::function<std::uint64_t()> random;
    std::function<rollout_settings()> settings;
    // These announce what this node has decided, and what it has read of a failure.
    std::function<void(std::string_view kind, const std::string& subject, const change&)> on_change;
    std::function<void(const std::string& service, const rollout&)> on_rollback;
    std::function<void(const std::string& gate, const rollout&)> on_closing;
  };

  explicit store_follower(dependencies deps);

  /// Starts the keeper at "services/rollouts".
  void start(group& services);
  /// Takes over at once what an order has just written. It reads on the calling thread, because a worker
  /// that gives an order cannot wait for another. Blocks like the store.
  void catch_up();
  /// Blocks for a moment at most.
  void leave();
  /// Queues a reward for the other nodes. Returns false if 10,000 wait.
  bool pass_on(passed_reward reward);

  /// Whether it uses the store. It does not create a SQLite file for nothing.
  [[nodiscard]] bool is_awake() const;
  [[nodiscard]] published<known_state>::version state() const { return state_.get(); }
  [[nodiscard]] std::int64_t revision() const { return state()->revision; }
  [[nodiscard]] std::string problem() const;
  /// The node that has the lease; empty while no rollout is open.
  [[nodiscard]] std::string judge() const;

 private:
  friend class rollout_keeper;

  [[nodiscard]] error read();
  void take_over(const known_state& before, const known_state& after) const;

  const dependencies deps_;
  store_presence& presence_ = deps_.node.find<store_presence>();
  const store_leader candidate_;  // It never leads; each keeper has a copy.
  const std::shared_ptr<const void> reward_ticket_ = std::make_shared<char>();
  mutable std::atomic<bool> is_awake_ = false;
  std::atomic<bool> has_reported_ = false;
  std::atomic<bool> has_left_ = false;
  published<known_state> state_;
  saved_gates saved_gates_{deps_.gate_file,
                           deps_.node.parts.log};  // used within updates of `state_`
  published<std::string> problem_;                 // of the keeper's last tick
  keeper<keeper_message> keeper_;
};

}  // namespace troupe::rollouts

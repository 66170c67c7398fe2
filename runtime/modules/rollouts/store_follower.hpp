#pragma once

#include <atomic>
#include <mutex>
#include <optional>

#include "runtime/modules/rollouts/gate_table.hpp"
#include "runtime/modules/rollouts/rollout_tables.hpp"
#include "runtime/modules/rollouts/version_table.hpp"

namespace troupe::rollouts {

/// Connects a node with the others, through the store alone: it reads plans and gates, reports the node's
/// versions and tallies, and is the judge of all rollouts while it has the lease. If the store cannot be
/// used, the node keeps what it has. Thread-safe; the first three functions block like the store.
class store_follower {
 public:
  static constexpr duration period = std::chrono::milliseconds(200);

  struct dependencies {
    durable_store store;
    version_table& versions;
    gate_table& gates;
    std::function<time_point()> now;
    std::function<std::uint64_t()> random;
    std::function<rollout_settings()> settings;
    std::function<void(const std::string& service, const change&)> on_change;
    std::function<void(const std::string& service, const rollout&)> on_rollback;
  };

  explicit store_follower(dependencies deps) : deps_(std::move(deps)) {}

  /// To be called once in each period, by one thread.
  void tick();
  /// Takes over at once what an order has just written.
  void catch_up();
  /// Reports for the last time, and gives the lease to another node.
  void leave();

  /// Queues a reward for the other nodes. Returns false if 10,000 wait.
  bool pass_on(passed_reward reward);

  /// Whether it uses the store. It does not create a SQLite file for nothing.
  [[nodiscard]] bool is_awake() const;
  [[nodiscard]] std::int64_t revision() const noexcept { return revision_; }
  [[nodiscard]] std::string problem() const;
  /// The node that has the lease; empty while no rollout is open.
  [[nodiscard]] std::string judge() const;

 private:
  [[nodiscard]] error exchange();
  [[nodiscard]] error read(bool with_others);
  void report_rollbacks(const plan_map& before, const known_state& after) const;
  void read_others(sql_connection& connection, known_state& state);
  void read_passed_rewards(sql_connection& connection, const plan_map& plans);
  [[nodiscard]] error report(bool is_last = false);
  [[nodiscard]] error settle_first_plans();
  [[nodiscard]] error hold_lease();
  [[nodiscard]] error advance_rollouts();

  const dependencies deps_;
  mutable std::atomic<bool> is_awake_ = false;
  std::atomic<std::int64_t> revision_ = -1;

  std::mutex reading_lock_;  // An older reading must not replace a newer one.
  std::int64_t reward_sequence_ = 0;

  std::timed_mutex tick_lock_;
  std::atomic<bool> has_left_ = false;
  time_point next_reading_of_others_;
  time_point next_report_;
  time_point next_heartbeat_;
  time_point next_lease_call_;
  node_report reported_;  // without its counts
  std::map<std::string, step_tally> reported_tallies_;
  std::optional<lease> lease_;

  mutable std::mutex status_lock_;
  std::string problem_;
  std::string judge_;
  reward_batch waiting_rewards_;
};

}  // namespace troupe::rollouts

#pragma once

#include "runtime/modules/rollouts/store_follower.hpp"

namespace troupe::rollouts {

/// The worker at "services/rollouts". It connects its node with the others, through the store alone: it
/// reports the node's versions and tallies, judges the gates that open in steps, and judges all rollouts while
/// it has the lease. One that replaces it reads the store, reports again, and takes the same lease.
class rollout_keeper {
 public:
  static constexpr duration lease_time = std::chrono::seconds(3);

  rollout_keeper(store_follower& follower, const worker_context& context)
      : follower_(follower), heir_(context.heir.get<heir>()), leader_(follower.candidate_) {}

  void tick();
  void operator()(const keeper_message& message);

 private:
  /// What the store cannot give to the next worker.
  struct heir {
    std::vector<queued_reward> waiting_rewards;
    std::map<std::string, step_tally> reported_tallies;
  };

  void receive(const store_change& changed);
  void receive(const queued_reward& reward) { heir_->waiting_rewards.push_back(reward); }
  void receive(const leave_order& order);

  [[nodiscard]] error exchange();
  [[nodiscard]] error read_passed_rewards();
  [[nodiscard]] std::map<std::string, step_tally> own_tallies() const;
  [[nodiscard]] error report_if_due();
  [[nodiscard]] error report(const std::optional<node_report>& current);
  [[nodiscard]] error settle_first_plans() const;
  [[nodiscard]] error hold_lease();
  [[nodiscard]] error advance_rollouts();
  [[nodiscard]] error advance_gates();
  [[nodiscard]] error commit(std::string_view kind, const std::string& subject,
                             const change& happened,
                             const std::function<bool(sql_connection&)>& write);

  store_follower& follower_;
  const store_follower::dependencies& deps_ = follower_.deps_;
  std::shared_ptr<heir> heir_;
  store_leader leader_;
  std::int64_t reward_sequence_ = 0;  // A reward that is read twice counts once.
  node_report reported_;              // without its counts
  bool is_report_due_ = true;
  bool has_seen_outbox_ = false;  // An earlier process may have left a record in it.
  time_point end_of_tick_;
  time_point next_reading_;
  time_point next_report_;
  time_point next_lease_call_;
};

}  // namespace troupe::rollouts

#pragma once

#include <troupe/module/alarm.hpp>

#include <optional>
#include <tuple>

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/cluster/entities/group_commit.hpp"
#include "runtime/cluster/entities/node_actors.hpp"
#include "runtime/cluster/membership/self_ejection.hpp"
#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {

/// Connects a `cluster_state` with the services and the store of its node. It belongs to the cluster's
/// actor, which brings the network and the clock, real or simulated.
class cluster_driver final : private local_services, private lease_store {
 public:
  struct dependencies {
    caf::actor_addr actor;  // It runs each `cluster_task` that it gets.
    std::shared_ptr<cluster_hub> hub;
    std::shared_ptr<telemetry::metrics> metrics;
    link_set& peers;
    std::uint64_t seed = 0;  // It must differ between nodes, and between their starts.
    time_point now;
  };

  explicit cluster_driver(dependencies deps);
  ~cluster_driver() override;

  /// Calls `action`, and does all that is due. Returns the delay of a timer that the actor must start.
  template <class Action>
  [[nodiscard]] std::optional<duration> run(time_point now, const Action& action) {
    state_.run(now, [&] {
      links_.begin_run();
      apply_desired_state();
      action(state_);
      if (now >= next_publication_) review();
    });
    links_.end_run();
    publish(now);
    return alarm_.set(std::min(state_.next_due(), links_.next_due()), now,
                      std::chrono::microseconds(200));
  }
  /// To be called in the `run` for each such timer.
  void timer_rang() { alarm_.rang(state_.context().now); }
  /// Needs no `run`, so that a process that dies does nothing else.
  void announce(const quarantine_entry& entry) {
    state_.announce(entry);
    links_.flush();
  }

 private:
  void apply_desired_state();
  void review();
  void review_ejections();
  void gather_evidence(const local_service& service,
                       const std::shared_ptr<self_ejection>& ejection);
  [[nodiscard]] std::shared_ptr<self_ejection> ejection_of(const std::string& name) const;
  void publish(time_point time);
  void remember_members();
  [[nodiscard]] std::vector<std::string> ejections(time_point time) const;
  [[nodiscard]] std::size_t max_stalled_commits(const group_commit& other) const;
  void commit_group(group_commit::group writes, lease_store::callback done);
  template <class Callback>
  auto on_actor(Callback done);

  void execute(wire::Call&& call, time_point deadline, call_control control,
               local_services::callback done) override;
  [[nodiscard]] local_actors* actors() override { return &actors_; }
  [[nodiscard]] std::unique_ptr<key_memory> memory_of(const std::string& name) override;
  [[nodiscard]] std::shared_ptr<void> order_mark(const wire::Call& call) override {
    return hub_->order()->add_mark(call.service(), call.key(), {}, send_order::mark_kind::begun);
  }
  void set_lease(const std::string& name, std::uint64_t fencing, time_point valid_until) override;
  [[nodiscard]] std::uint32_t load() const override;
  [[nodiscard]] wire::ServiceLoad load_of(const std::string& name) const override;
  void set_spill_threshold(const std::string& name, double calls_per_worker) override;
  [[nodiscard]] std::optional<duration> system_clock_offset() const override {
    return hub_->setup().system_clock_offset();
  }
  void empty_caches() override;
  void add_kept_traces(wire::Heartbeat& sent) override;
  void keep_traces(const wire::Heartbeat& received) override;
  [[nodiscard]] std::vector<quarantine_entry> quarantined() const override {
    return hub_->quarantine()->table()->entries();
  }
  bool quarantine(const quarantine_entry& entry) override {
    return hub_->quarantine()->merge(entry);
  }
  void execute(store_request request, lease_store::callback done) override;

  const caf::actor_addr actor_;
  const std::shared_ptr<cluster_hub> hub_;
  published<desired_state>::version desired_ = std::make_shared<desired_state>();
  link_set& links_;
  node_actors actors_{*links_.home(), desired_};
  cluster_metrics metrics_;
  group_commit key_writes_;
  group_commit key_claims_;
  cluster_state state_;
  const std::string owner_;  // of its leases
  // For each singleton and each keyed service. Open calls may outlive their service.
  std::map<std::string, std::shared_ptr<self_ejection>> self_ejections_;
  alarm alarm_;
  time_point next_publication_;
  // The revisions of the own record and of the clock, and whether the node is partitioned or has departed. A change of
  // these is published at once.
  std::tuple<std::uint64_t, std::uint64_t, bool, bool> published_summary_;
};

}  // namespace troupe::cluster

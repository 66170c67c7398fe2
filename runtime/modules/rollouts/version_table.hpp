#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "actors/modules/rollouts/worker_watch.hpp"
#include "runtime/modules/rollouts/objections.hpp"
#include "runtime/modules/rollouts/saved_rollbacks.hpp"
#include "runtime/modules/rollouts/version_metrics.hpp"

namespace troupe::rollouts {

using plan_map = std::map<std::string, plan>;

/// What this node has last read from the store. The parts do not change; a new reading replaces them.
struct known_state {
  std::int64_t revision = -1;
  store_time now{0};
  std::shared_ptr<const plan_map> plans = std::make_shared<const plan_map>();
  std::shared_ptr<const gate_map> gates = std::make_shared<const gate_map>();
  std::shared_ptr<const node_reports> others = std::make_shared<const node_reports>();
  // The sums of the tallies of all other starts of nodes, by service or `tally_name_of_gate`.
  std::shared_ptr<const std::map<std::string, step_tally>> tallies =
      std::make_shared<const std::map<std::string, step_tally>>();
  std::string judge = {};  // the owner of the lease

  /// It orders readings.
  [[nodiscard]] std::pair<std::int64_t, store_time> moment() const { return {revision, now}; }
  /// This node's tally of a gate, with those of the others.
  [[nodiscard]] step_tally with_others(const std::string& gate, step_tally own) const {
    if (const auto found = tallies->find(tally_name_of_gate(gate)); found != tallies->end())
      own.add(found->second);
    return own;
  }
};

/// One service as this node sees it.
struct service_view {
  plan current;
  step_tally tally = {};  // of all nodes
  std::string problem = {};
  std::string serving = {};         // on this node; empty if it lacks the service
  std::string local_progress = {};  // of a `local_rollback`; empty without one
};

struct node_view {
  node_reports nodes;  // with this one
  std::map<std::string, service_view> services = {};
};

/// The names of the files that a version loses may hold personal data, so they are neither stored nor shown to viewers.
void hide_file_names(node_report& node);

/// All services of this node with their versions. It makes them follow the plans, and says how they are.
/// Thread-safe. It never uses the store, and blocks only where a function says so.
class version_table final : public version_keeper {
 public:
  struct identity {
    std::string id;  // of this start
    std::string name;
    std::uint64_t seed = 0;
    std::string rollback_file = {};  // see `saved_rollbacks`
  };

  version_table(const module_context& context, group services, identity node,
                std::function<rollout_settings()> settings,
                std::function<void(const std::string& service)> on_service_added);

  void service_added(std::shared_ptr<hosted_service> service) override;
  void member_removed(const std::string& name) override;
  /// Blocks until the version is ready.
  void add_version(const std::string& name, service_definition definition) override;
  void remove_version(const std::string& name, const std::string& version) override;

  /// Adds a model of a module as a service whose first version has no branch.
  [[nodiscard]] version_chooser add_own_model(const std::string& name, const own_model& model);
  /// Calls `use` under the lock. Throws std::invalid_argument if there is no such service.
  void with_service(const std::string& name, const std::function<void(versioned_service&)>& use);
  /// The same, but it does nothing if the service is gone or has no versions.
  void if_in_use(const std::string& name, const std::function<void(versioned_service&)>& use);
  /// Blocks until no branch of the service starts any more, for some seconds at most.
  void wait_for_branches(const std::string& name, duration min_time = {});

  /// See `version_source_handle` for these two. The second takes a function that calls the first.
  void load_wanted(const std::string& name, version_origin origin, const version_loader& load);
  void load_active(const std::string& name, const std::function<void()>& load_missing);
  /// See `versioned_service`. It does nothing if the service is gone.
  void set_code(const std::string& name, std::map<std::string, stored_version> files);
  [[nodiscard]] std::vector<std::shared_ptr<const hosted_service>> hosted() const;
  /// Null if there is no such service.
  [[nodiscard]] std::shared_ptr<const hosted_service> hosted(const std::string& name) const;

  void set_state(known_state state);
  /// Takes each service one step towards its plan, and publishes the metrics.
  void apply();
  /// See `local_rollback`. Returns its text. It writes a small file, and so does the end of the rollback.
  [[nodiscard]] result<std::string> roll_back_locally(const std::string& name);
  void end_local_rollback(const std::string& name);
  /// Whether a node that joins a cluster or a store in PostgreSQL might still answer with the wrong version. Takes no lock.
  [[nodiscard]] bool is_joining() const noexcept { return is_joining_; }
  /// Ends the use of the node.
  void release();

  [[nodiscard]] const identity& node() const noexcept { return node_; }
  /// Whether the program has given a service a version, of which other nodes must learn.
  [[nodiscard]] bool has_versions_of_program() const;
  [[nodiscard]] node_report report() const;
  [[nodiscard]] std::map<std::string, step_tally> own_tallies() const;
  [[nodiscard]] node_view view() const;
  /// Null if the service has no versions here.
  [[nodiscard]] std::shared_ptr<split_router> router_of(const std::string& name) const;

 private:
  struct row {
    versioned_service versions;
    version_metrics metrics;
    std::string noted_state = {};  // of its rollout, as the journal of changes has it
    std::optional<local_rollback> rollback = {};
    bool is_rollback_unchecked =
        false;  // It is from an earlier start, and the plan is not known yet.
    std::optional<time_point> joining_since = {};  // until it knows the active version
    std::uint64_t watched_rollout = 0;             // the id of its latest canary
    worker_watch workers = {};
  };

  void add_row(std::shared_ptr<hosted_service> service, std::vector<std::string> modes = {});
  [[nodiscard]] row& row_of(const std::string& name);
  [[nodiscard]] node_report own_report() const;
  [[nodiscard]] node_reports all_reports() const;
  [[nodiscard]] plan plan_of(const std::string& name, const node_reports& nodes) const;
  void wait_for_removal(const std::string& name, const std::string& version);
  void apply_locked();
  void watch_workers(row& service, const plan& current) const;
  void follow_joining(const node_reports& nodes);
  [[nodiscard]] bool has_joined(const std::string& name, row& service,
                                const node_reports& nodes) const;
  [[nodiscard]] step_tally tally_of(const std::string& name, const row& service) const;
  void begin_local_rollback(row& service, const local_rollback& rollback, const rollout& latest);
  void review_local_rollback(const std::string& name, row& service);
  void renew_objections();
  [[nodiscard]] plan without_objected(const std::string& name, plan current) const;
  void empty_caches_if_due();
  void note_change(const std::string& name, row& service, const rollout& latest) const;

  const module_context context_;
  const group group_;
  const std::shared_ptr<const thread_clock> clock_;
  const identity node_;
  const std::function<rollout_settings()> settings_;
  const std::function<void(const std::string&)> on_service_added_;  // It may block.
  const time_point start_;
  // No worker owns the rest, because `group::add`, `add_version` and orders must have changed it when they
  // return, and workers that cannot wait for another call them too.
  mutable std::mutex lock_;
  known_state state_;
  store_time started_{0};                          // 0 until the store has given its time
  std::map<std::string, std::string> objections_;  // as in `node_report`
  saved_rollbacks saved_rollbacks_{node_.rollback_file, context_.parts.log};
  std::set<time_point> cache_clearings_;
  unused_series series_;
  std::map<std::string, row> services_;
  std::list<versioned_service> retired_;
  bool has_versions_of_program_ = false;
  std::atomic<bool> is_joining_ = false;
};

}  // namespace troupe::rollouts

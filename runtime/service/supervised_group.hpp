#pragma once

#include <troupe/cluster_view.hpp>
#include <troupe/group.hpp>
#include <troupe/module/supervision.hpp>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/policies/breaker_gate.hpp"

namespace troupe {
class version_keeper;
}  // namespace troupe

namespace troupe::detail {

/// Learns which members the groups of a node have. It is called on the threads that add and remove them.
struct group_observer {
  std::function<void(const std::string& path, const service_definition&,
                     std::shared_ptr<routed_service_client>)>
      service_added;
  std::function<void(const std::string& path)> member_removed;
  // What the versions of services use of a cluster.
  std::function<std::shared_ptr<service_client>(const std::string& name, const service_codecs&)>
      remote_client = {};
  std::function<cluster_view()> view = {};
  // Passes `service::invalidate` on to the other nodes.
  std::function<error(const std::string& path, const any_value& request)> invalidated = {};
};

/// What `keep_versions` has got.
struct version_keeping {
  std::weak_ptr<version_keeper> keeper = {};
  std::weak_ptr<supervised_group> root = {};
};

class key_owner;
class local_keys;
class process_hub;
[[nodiscard]] std::shared_ptr<process_hub> make_process_hub();

class loop_group;

/// The loops that the entities of a node share. The first class that needs them makes them.
struct node_loops {
  std::once_flag is_made;
  std::shared_ptr<loop_group> group;
};

/// What all groups of a node share.
struct service_environment {
  std::shared_ptr<service_host> host;
  // A stop waits for these two for its drain time. The second counts the runs of the program's periodic tasks.
  std::shared_ptr<open_request_count> open_requests = std::make_shared<open_request_count>();
  std::shared_ptr<open_request_count> running_tasks = std::make_shared<open_request_count>();
  // The calls of services with which built-in modules run the node. Accepted work that waits for one counts by itself.
  std::shared_ptr<open_request_count> upkeep = std::make_shared<open_request_count>();
  // Its functions are set before the first member is added, or stay empty.
  std::shared_ptr<group_observer> observer = std::make_shared<group_observer>();
  // It is set like the observer, and stays empty in a node without a module that keeps versions.
  std::shared_ptr<version_keeping> versions = std::make_shared<version_keeping>();
  // The services with a `start_time` that are being added.
  std::shared_ptr<std::atomic<int>> slow_starts = std::make_shared<std::atomic<int>>();
  std::shared_ptr<process_hub> processes = make_process_hub();
  std::shared_ptr<service_names> names = std::make_shared<service_names>();
  std::shared_ptr<node_loops> loops = std::make_shared<node_loops>();
};

/// Whether the first incarnations of a new member's actors have started: no error, or the reason why
/// one did not start.
using start_outcome = awaited_value<error>;

/// The actors of one version of a service.
struct version_branch {
  std::shared_ptr<routed_service_client> client = {};
  std::shared_ptr<start_outcome> started = {};
  std::weak_ptr<const void> breaker_metrics = {};  // It refers to their series.
};

struct group_member {
  supervision::supervised_child child = {};
  std::shared_ptr<actor_slot> actor = {};  // a service's router, or an actor of the program
  std::shared_ptr<breaker_gate> gate = {};
  std::shared_ptr<supervised_group> group = {};
  std::string objective = {};                   // the name of its objective; empty if it has none
  std::shared_ptr<service_client> client = {};  // of a service, like `codecs`
  service_codecs codecs = {};
  std::shared_ptr<own_service> self = {};
  std::weak_ptr<void> stop_order = {};  // lives while that of `end_branch` has no response
  bool yields = false;                  // see `supervised_group::add_yielding`
  std::shared_ptr<const start_outcome> started =
      {};  // null unless an `add` waits, or has waited, for it
  std::shared_ptr<const key_owner> keys = {};

  void release(objective_registry* objectives) const;  // as that of the group
};

struct assembled_service;
struct service_place;

/// A group of the supervision tree and its members. `group` documents the functions that it has as
/// well. A simulation overrides these to repeat them after a crash. Thread-safe.
class supervised_group : public interface, public std::enable_shared_from_this<supervised_group> {
 public:
  /// `path` is that of the group's supervisor.
  supervised_group(std::string path, supervision::supervisor_spec rules,
                   service_environment environment)
      : path_(std::move(path)), rules_(rules), environment_(std::move(environment)) {}

  /// The supervisor of this group with its present members, as a child of the one above it.
  [[nodiscard]] supervision::supervised_child supervisor() const;

  virtual std::shared_ptr<service_client> add_service(service_definition definition);
  virtual void every(duration period, const std::string& name, std::function<void()> task,
                     const task_options& options);
  virtual std::shared_ptr<supervised_group> add_group(const std::string& name,
                                                      const group_options& options);
  /// Adds an actor of the embedding program, see `troupe/caf.hpp`. The slot has its current handle.
  virtual void add_actor(supervision::supervised_child child,
                         const std::shared_ptr<actor_slot>& slot);
  virtual void remove(const std::string& name);
  virtual void add_version(service_definition definition);
  virtual void remove_version(const std::string& name, const std::string& version);

  /// Begins to start a version of a service of the group `owner`, as the member `name` of this group. The
  /// calls of a shadow count neither for its service nor as open requests of the node. Does not block.
  [[nodiscard]] result<version_branch> begin_branch(const std::string& name,
                                                    const supervised_group& owner,
                                                    service_definition definition, bool is_shadow);
  /// Orders such a member to stop, unless it is gone. Returns whether it is. Does not block.
  [[nodiscard]] bool end_branch(const std::string& name, const service_client* client);

  /// Adds a service without blocking. `done` is called on any thread when its client can take calls, and perhaps again.
  void begin_service(service_definition definition,
                     const std::function<void(result<std::shared_ptr<service_client>>)>& done);

  /// Calls `add` with `name`, or with another if that is taken. The member that it adds yields its name later, too.
  void add_yielding(const std::string& name, const std::function<void(const std::string&)>& add);
  /// Keeps yielding members off the name of a service that starts on demand.
  void claim(const std::string& name);

  /// Calls `visit` for the breaker of each service in this group and those below it. `visit` must
  /// not use a group.
  void visit_breakers(
      const std::function<void(const std::string& service, breaker_gate&)>& visit) const;
  /// Releases all handles of actors. The objectives of the services are removed from `objectives`,
  /// unless that is null.
  void release(objective_registry* objectives = nullptr);

  [[nodiscard]] const std::string& path() const noexcept { return path_; }
  [[nodiscard]] const service_environment& environment() const noexcept { return environment_; }

 private:
  using member = group_member;

  [[nodiscard]] assembled_service prepare(const service_definition& definition,
                                          const service_place& place) const;
  [[nodiscard]] std::shared_ptr<version_keeper> versions_or_throw() const;
  [[nodiscard]] std::shared_ptr<own_service> self_of(const service_definition& definition,
                                                     bool is_version) const;
  void forget(const std::string& name);
  [[nodiscard]] std::shared_ptr<service_client> fallback_service_of(
      const service_definition& definition) const;
  [[nodiscard]] std::string free_name(std::string name) const;
  /// If the member of this name yields, restarts it under another name. Only then does it block.
  void vacate(const std::string& name);
  void reserve(const std::string& name);
  void start(member added, const std::shared_ptr<start_outcome>& outcome, duration start_time = {});
  /// Whether the `add` of this member is about to remove it and throw.
  [[nodiscard]] bool has_failed_to_start(const std::string& name) const;
  [[nodiscard]] error stop_member(const std::string& name);

  const std::string path_;
  const supervision::supervisor_spec rules_;
  const service_environment environment_;
  const std::shared_ptr<actor_slot> supervisor_ = std::make_shared<actor_slot>();
  // Is set when its supervisor first runs. That may be long after the order, if the parent is in a restart.
  const std::shared_ptr<start_outcome> started_ = std::make_shared<start_outcome>();
  mutable std::mutex lock_;
  std::map<std::string, member> members_;
  std::set<std::string> claimed_names_;
};

/// The outermost group of a node, with the path "services". Its members are started again for as long
/// as the node runs.
[[nodiscard]] std::shared_ptr<supervised_group> make_root_group(std::shared_ptr<service_host> host);

}  // namespace troupe::detail

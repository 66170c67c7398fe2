#pragma once

// A program's cluster in a `simulation`. It links troupe::simulation and troupe::cluster.
//
//   void install(troupe::group& node, troupe::cluster_handle& cluster);  // `main` calls it, too
//
//   troupe::simulation world(options);
//   troupe::cluster_simulation cluster(world, 3, install);
//   world.inject("partition", "from: 2s, lasts: 6s");
//   world.load(cluster.service<order, receipt>("n1", "orders"), {.request = random_order});

#include <troupe/cluster.hpp>
#include <troupe/simulation.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

namespace detail {

/// Adds the cluster, the store, and a module that calls `install` at each start.
[[nodiscard]] std::vector<module_definition> with_installer(
    std::vector<module_definition> modules, std::function<void(group&, cluster_handle&)> install);

/// Begins a rolling restart. `prepare` gives the node with this index its release for the next start, and returns whether
/// it has last started with another. It is called repeatedly.
void restart_in_turns(simulation& world, const std::vector<std::string>& nodes,
                      const std::function<bool(std::size_t)>& prepare);

// It needs <troupe/module.hpp>, and with that CAF.
extern template cluster_handle& find_module<cluster_handle>(const module_list&);

}  // namespace detail

/// Nodes that join over a simulated network and share one simulated store. All else is the real cluster.
class cluster_simulation {
 public:
  /// Adds the services of one node. It is called at each start of that node.
  using installer = std::function<void(group& node, cluster_handle& cluster)>;

  /// Starts the nodes "n1", "n2" and so on, like `add_node`. `world` must outlive this object.
  cluster_simulation(simulation& world, std::size_t nodes, const installer& install)
      : world_(world) {
    for (std::size_t number = 1; number <= nodes; ++number)
      add_node(std::string("n").append(std::to_string(number)), install);
  }

  /// Starts a node, and lets time pass until it sees all others as up. Throws std::runtime_error if it
  /// does not.
  void add_node(const std::string& name, const installer& install,
                std::vector<module_definition> modules = {}) {
    const release first = std::make_shared<const installer>(install);
    const auto added = std::make_shared<member>(member{name, {first}, first});
    const auto start = [added](group& node, cluster_handle& cluster) {
      (*(added->started = added->next))(node, cluster);
    };
    world_.node(name, detail::with_installer(std::move(modules), start));
    members_.push_back(added);
    const auto has_joined = [count = std::ssize(members_)](const cluster_view& view) {
      return view.problem.empty() &&
             std::ranges::count(view.members, member_state::up, &cluster_member::state) == count;
    };
    if (!handle(name).wait_until(has_joined, std::chrono::minutes(1)))
      throw std::runtime_error("the node '" + name + "' did not join the cluster");
  }

  /// After this time of `run`, restarts the nodes one by one with another release, each when the last is ready again.
  /// `nodes` are their names; empty means all. Call it after `add_node` and before `run`.
  /// Throws std::invalid_argument for an unknown node.
  void deploy(duration time, const installer& install, const std::vector<std::string>& nodes = {}) {
    for (const std::string& name : nodes) static_cast<void>(handle(name));
    change_releases(time, [nodes, next = std::make_shared<const installer>(install)](member& node) {
      const bool is_chosen = nodes.empty() || std::ranges::count(nodes, node.name) > 0;
      node.releases.push_back(is_chosen ? next : node.releases.back());
    });
  }

  /// Takes back the latest deploy in the same way, also one that is still going on. Without one, the run fails.
  void roll_back(duration time) {
    change_releases(time, [&world = world_](member& node) {
      if (node.releases.size() == 1) return world.violate("a rollback follows a deploy");
      node.releases.pop_back();
    });
  }

  /// For `view`, `drain` and `store`. It is valid until the node starts again.
  [[nodiscard]] cluster_handle& handle(const std::string& node_name) const {
    return world_.find_module<cluster_handle>(node_name);
  }

  /// Calls a service from this node, for this key unless that is empty. It stays valid over crashes.
  template <class Request, class Response>
  [[nodiscard]] troupe::service<Request, Response> service(const std::string& node_name,
                                                           const std::string& name,
                                                           const std::string& key = {}) const {
    return world_.find_service<cluster_handle>(node_name, [name, key](cluster_handle& cluster) {
      const auto found = cluster.service<Request, Response>(name);
      return key.empty() ? troupe::service<Request, Response>(found) : found.for_key(key);
    });
  }

  /// Likewise by the class of the workers. See `cluster_handle::keys_of`.
  template <class Worker>
  [[nodiscard]] actor_ref<Worker> actor_of(const std::string& node_name,
                                           const std::string& name) const {
    using handler = detail::handler_of<Worker>;
    return service<typename handler::request, typename handler::response>(node_name, name);
  }
  template <class Worker>
  [[nodiscard]] keyed_service<Worker> keys_of(const std::string& node_name,
                                              const std::string& name) const {
    return keyed_service<Worker>(actor_of<Worker>(node_name, name).client());
  }

 private:
  using release = std::shared_ptr<const installer>;
  struct member {
    std::string name;
    std::vector<release> releases;  // It shall have the last.
    release next;                   // for its next start
    release started = {};
  };

  void change_releases(duration time, const std::function<void(member&)>& change) {
    world_.at(time, [&world = world_, members = members_, change] {
      std::vector<std::string> names;
      for (const std::shared_ptr<member>& node : members) {
        change(*node);
        names.push_back(node->name);
      }
      detail::restart_in_turns(world, names, [members](std::size_t index) {
        member& node = *members.at(index);
        return (node.next = node.releases.back()) != node.started;
      });
    });
  }

  std::vector<std::shared_ptr<member>> members_;
  simulation& world_;
};

}  // namespace troupe

#pragma once

// A module is a capability that declares in one place what it brings to a node: settings, tables, routes,
// commands, a tab of the page, objectives, interceptors, services, and actors of its own. The store, the
// cluster and protocol discovery are such modules. docs/guides/modules.md is the guide.
//
// The headers in <troupe/module/...> show the types of CAF.

#include <troupe/cluster_view.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/module_parts.hpp>
#include <troupe/module/node_history.hpp>
#include <troupe/module/running_actors.hpp>
#include <troupe/module_declaration.hpp>
#include <troupe/node.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

namespace detail {
struct node_context;
[[nodiscard]] const module_list& modules_of(const node_context* node);
[[nodiscard]] std::shared_ptr<service_client> member_client(const node_context* node,
                                                            const std::string& member,
                                                            const std::string& name,
                                                            const service_codecs& codecs);
}  // namespace detail

/// The node that a module belongs to. A module may keep a copy: what it refers to outlives it.
struct module_context {
  const module_parts& parts;
  const running_actors& actors;
  const detail::node_context* runtime = nullptr;  // only for this project

  /// The module's settings as they were when the node started.
  template <class Settings>
  [[nodiscard]] const Settings& settings() const {
    return parts.settings.of<Settings>();
  }
  /// A module that this one `needs`, by its class or a public base of it, such as `durable_store`. It
  /// outlives this one. Throws std::logic_error if there is none.
  template <class Module>
  [[nodiscard]] Module& find() const {
    return detail::find_module<Module>(detail::modules_of(runtime));
  }
  /// The same for one that it `uses`. Returns null if there is none.
  template <class Module>
  [[nodiscard]] Module* find_if_present() const {
    return detail::find_module_if_present<Module>(detail::modules_of(runtime));
  }
  /// All modules that are constructed so far, which from `add_services` on are all.
  [[nodiscard]] std::vector<node_module*> modules() const;
  [[nodiscard]] std::span<const module_declaration* const> declarations() const;

  // The rest is thread-safe. A module that takes time and randomness only from here can be simulated.

  /// The monotonic time of deadlines.
  [[nodiscard]] time_point now() const { return actors.clock()->now(); }
  /// The time of the calendar. A simulation begins around the start of 2020.
  [[nodiscard]] std::chrono::system_clock::time_point wall_time() const;
  /// Differs between nodes and between their starts. In a simulation all calls of one start give the same.
  [[nodiscard]] std::uint64_t seed() const;
  /// `nullopt` outside of a cluster. A constructor that asks for it, or for the name, `uses("cluster")`.
  [[nodiscard]] std::optional<cluster_view> cluster() const;
  /// The service `name` of one member, such as `service<question, answer>` with `serializable` types. From
  /// `add_services` on. Throws std::logic_error outside of a cluster.
  template <class Service>
  [[nodiscard]] Service service_on(const std::string& member, const std::string& name) const {
    return Service(detail::member_client(runtime, member, name, detail::codecs_of<Service>()));
  }
  /// The node's name in its cluster, or else `node.name`.
  [[nodiscard]] std::string name() const;
  /// Whether all modules have added their services.
  [[nodiscard]] bool has_started() const;
  /// As in `node`, from `add_services` on. The report blocks, and asks each module for its own.
  [[nodiscard]] std::vector<component_health> health_report() const;
  [[nodiscard]] std::vector<objective_status_ptr> objectives() const;

  /// The node keeps the latest 256 changes, and of one kind and subject only the last.
  void note_change(node_change change) const;
  /// The oldest first.
  [[nodiscard]] std::vector<node_change> changes_since(time_point start) const;
  /// Set if the last process of this node has not stopped in order. Ask from `add_services` on.
  [[nodiscard]] const std::optional<process_crash>& last_crash() const;
  /// What the caches of the node's services hold, encoded.
  [[nodiscard]] std::vector<std::string> cached_responses() const;
  void empty_caches() const;
  /// What workers have leaked in a simulation, which knows no other memory. `nullopt` outside of one.
  [[nodiscard]] std::optional<std::uint64_t> simulated_memory_bytes() const;
};

/// The actors that one module adds to a node's supervision tree.
struct module_children {
  std::vector<supervised_child> monitors;  // below the supervisor "sla"
  // Children of the root, in start order. If one is restarted, so are those after it.
  std::vector<supervised_child> branches;
};

/// An application that runs in a node, for example protocol discovery. It adds actors to the
/// supervision tree and takes part in the HTTP interface, the health report and the stop of the
/// node.
///
/// The functions are called in this order: `routes` (with `http.enabled`), `children` and `add_services`
/// while the node starts; `prepare_stop`, `close`, `save` and `release` while it stops, also after a start that failed. Their
/// exceptions during a stop are logged. The others may be called at any time between, on any thread.
class node_module : public interface {
 public:
  [[nodiscard]] virtual module_children children() { return {}; }
  [[nodiscard]] virtual std::vector<http_route> routes() { return {}; }
  /// Adds its services and tasks, now that the tree runs. Until all modules have done so, the node is not
  /// ready, and the routes of modules from `define_module` answer 503. An exception ends the start.
  virtual void add_services(group& /*services*/) {}

  /// Takes over new values of the keys that are reloadable.
  virtual void reload(const options& /*settings*/) {}
  /// Returns why clients should not send requests to this node, if there is a reason. Never blocks.
  [[nodiscard]] virtual error check_readiness() const { return {}; }
  /// The health of what the supervision tree does not show.
  [[nodiscard]] virtual std::vector<component_health> health_report() const { return {}; }
  /// Leaves out breakers that do not respond.
  [[nodiscard]] virtual std::vector<breaker_report> breakers() const { return {}; }
  /// See `node::order_breaker`. Returns `nullopt` if the module has no breaker for `dependency`.
  [[nodiscard]] virtual std::optional<error> order_breaker(std::string_view /*dependency*/,
                                                           breaker_order /*order*/) {
    return std::nullopt;
  }

  [[nodiscard]] virtual std::uint64_t open_requests() const { return 0; }
  /// Passes its work on to others, by `until` at the latest. All modules still accept requests.
  virtual void prepare_stop(time_point /*until*/) {}
  /// Waits until all requests are answered or `until` is reached, and answers the others with
  /// `stopping`. No request is accepted any more.
  virtual void close(time_point /*until*/) {}
  /// Saves what must outlive the node. Its actors still run. `was_ready`: the node was ready until
  /// the stop.
  virtual void save(bool /*was_ready*/) {}
  /// Releases all handles of actors, which have ended.
  virtual void release() {}
};

/// Describes a module that is constructed from its `module_context` and from copies of `arguments`:
///
///   troupe::node node(settings, {troupe::module_of<inventory>(100)});
template <class Module, class... Arguments>
[[nodiscard]] module_definition module_of(Arguments... arguments) {
  return {.make = [... arguments = std::move(arguments)](const module_context& node) {
    return std::make_unique<Module>(node, arguments...);
  }};
}

/// The same for a module with a name in a-z, 0-9 and _, which can declare what it brings and needs:
///
///   troupe::module_definition stock_module() {
///     return troupe::define_module<stock>("stock").needs("cluster").settings({...});
///   }
template <class Module, class... Arguments>
[[nodiscard]] module_builder<Module> define_module(std::string name, Arguments... arguments) {
  return {std::move(name), module_of<Module>(std::move(arguments)...)};
}

}  // namespace troupe

#pragma once

#include <troupe/interface.hpp>

#include <troupe/log.hpp>
#include <troupe/node.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "runtime/node/running_tree.hpp"
#include "runtime/node/tree.hpp"

namespace troupe::detail {

/// The node that a module belongs to. It outlives the module.
struct node_context {
  const tree_parts& parts;
  running_tree& tree;
};

/// An application that runs in a node, for example protocol discovery. It adds actors to the
/// supervision tree and takes part in the HTTP interface, the health report and the stop of the
/// node.
///
/// The functions are called in this order: `children` and `routes` while the node starts;
/// `prepare_stop`, `close`, `save` and `release` while it stops. The others may be called at any time between, on
/// any thread.
class node_module : public interface {
 public:
  [[nodiscard]] virtual module_children children() = 0;
  [[nodiscard]] virtual std::vector<http_route> routes() { return {}; }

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

using module_factory = std::function<std::unique_ptr<node_module>(const node_context&)>;

}  // namespace troupe::detail

#pragma once

#include <troupe/log.hpp>
#include <troupe/module/running_actors.hpp>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/apps/discovery/node_directory.hpp"

namespace troupe::detail {

/// The circuit breakers of a node: one for each stage, and that of the link to the shared store.
/// Thread-safe.
class breaker_registry {
 public:
  breaker_registry(const running_actors& tree, std::shared_ptr<const node_directory> directory,
                   logger log);

  /// Leaves out breakers that do not respond. Empty if the node is not ready.
  [[nodiscard]] std::vector<breaker_report> reports() const;
  /// See `node_module::order_breaker`.
  [[nodiscard]] std::optional<error> order(std::string_view dependency, breaker_order order) const;

 private:
  struct breaker {
    using handle = caf::typed_actor<caf::replies_to<breaker_query>::with<breaker_status>,
                                    caf::replies_to<breaker_order>::with<breaker_status>>;
    std::string dependency;
    handle actor;
  };

  [[nodiscard]] std::vector<breaker> running_breakers() const;
  template <class Message>
  [[nodiscard]] std::vector<breaker_report> send(const std::vector<breaker>& breakers,
                                                 Message message) const;

  const running_actors& tree_;
  std::shared_ptr<const node_directory> directory_;
  logger log_;
};

}  // namespace troupe::detail

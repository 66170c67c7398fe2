#pragma once

#include <functional>
#include <utility>

#include "runtime/apps/discovery/discovery_module.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::detail {

/// A node with only the discovery module, whose stages and handles faults, tests and benchmarks can
/// replace. `discovery_node` documents the functions that it has as well. Thread-safe.
class discovery_core final : public node_core {
 public:
  discovery_core(options settings, const node_parts& parts,
                 std::optional<simulated_process> simulated = {})
      : node_core(std::move(settings), module_factories({module_of<discovery_module>(parts)}, {}),
                  {.decorate = parts.decorate,
                   .on_lifecycle_event = parts.on_lifecycle_event,
                   .simulated = std::move(simulated)}),
        discovery_(find_module<discovery_module>()) {}

  [[nodiscard]] pending_answer discover(discovery_request request) {
    return discovery().discover(std::move(request));
  }
  void discover(discovery_request request, std::function<void(discovery_outcome)> done) {
    discovery().discover(std::move(request), std::move(done));
  }
  [[nodiscard]] discovery_module& discovery() noexcept { return discovery_; }

 private:
  discovery_module& discovery_;
};

}  // namespace troupe::detail

#include "runtime/discovery/discovery_core.hpp"

#include <memory>

namespace troupe::detail {

namespace {

std::vector<module_factory> with_discovery(const node_parts& parts,
                                           std::vector<module_factory> modules) {
  modules.insert(modules.begin(), [&parts](const node_context& node) {
    return std::make_unique<discovery_module>(node, parts);
  });
  return modules;
}

}  // namespace

discovery_core::discovery_core(options settings, const node_parts& parts,
                               std::vector<module_factory> further_modules,
                               system_extension extend_system)
    : node_core(std::move(settings), with_discovery(parts, std::move(further_modules)),
                {.decorate = parts.decorate,
                 .on_lifecycle_event = parts.on_lifecycle_event,
                 .extend_system = std::move(extend_system)}),
      discovery_(find_module<discovery_module>()) {}

}  // namespace troupe::detail

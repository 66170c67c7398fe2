#pragma once

#include <troupe/models.hpp>
#include <troupe/module.hpp>

#include <array>
#include <memory>

#include "runtime/apps/discovery/model_calls.hpp"
#include "runtime/apps/discovery/node_parts.hpp"

namespace troupe::detail {

class loaded_versions;

/// Offers discovery's models to the registry. Each of their versions is a service that runs one stage; the
/// configured one stays with the workers of that stage. Thread-safe.
class model_versions {
 public:
  /// Returns when the active versions serve. Each version is noted in `loaded`.
  model_versions(model_registry& registry, const module_context& node, const node_parts& configured,
                 const std::shared_ptr<loaded_versions>& loaded);

  /// Chooses by the version, the routing key, the mode and the budget of the request.
  [[nodiscard]] result<std::shared_ptr<model_calls>> choose(const discovery_request& request) const;

 private:
  std::array<version_chooser, model_stages.size()> choosers_;
  bool has_cache_;
};

}  // namespace troupe::detail

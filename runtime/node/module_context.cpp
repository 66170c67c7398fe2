#include "runtime/node/node_context.hpp"

namespace troupe {

std::vector<node_module*> module_context::modules() const {
  std::vector<node_module*> constructed;
  for (const auto& module : detail::modules_of(runtime)) {
    if (module) constructed.push_back(module.get());
  }
  return constructed;
}

std::span<const module_declaration* const> module_context::declarations() const {
  return runtime->declarations;
}

std::chrono::system_clock::time_point module_context::wall_time() const {
  if (!parts.is_simulated) return std::chrono::system_clock::now();
  return std::chrono::system_clock::time_point(now().time_since_epoch() +
                                               detail::simulated_store::epoch);
}

std::uint64_t module_context::seed() const {
  return (runtime->tree.new_seed() << 32U) ^ runtime->tree.new_seed();
}

std::optional<cluster_view> module_context::cluster() const {
  const std::function<cluster_view()>& view = *runtime->parts.cluster;
  return view ? std::optional(view()) : std::nullopt;
}

std::string module_context::name() const {
  const std::optional<cluster_view> view = cluster();
  return view ? view->self : parts.settings.node.name;
}

bool module_context::has_started() const { return runtime->has_started(); }

std::vector<component_health> module_context::health_report() const {
  return runtime->health_report();
}

std::vector<objective_status_ptr> module_context::objectives() const {
  return runtime->parts.objectives->statuses();
}

}  // namespace troupe

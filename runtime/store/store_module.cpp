#include "runtime/store/store_module.hpp"

#include <algorithm>
#include <stdexcept>

#include "runtime/node/node_context.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::store {

void define_store_metrics(telemetry::metrics& metrics, const durable_store& store) {
  const auto reader = [&](std::uint64_t store_status::*number) {
    return [store, number] { return static_cast<double>(store.status().*number); };
  };
  metrics.observable_gauge("troupe_database_up", "0 if the last call to the store has failed",
                           [store] { return store.status().problem.empty() ? 1 : 0; });
  metrics.observable_gauge("troupe_database_queued_writes", "Writes that wait in the outbox",
                           reader(&store_status::queued_writes));
  metrics.observable_counter("troupe_database_failures_total", "Calls to the store that failed",
                             reader(&store_status::failures));
  metrics.observable_counter("troupe_database_fenced_writes_total",
                             "Writes of a former owner that the store rejected",
                             reader(&store_status::fenced_writes));
  metrics.observable_counter("troupe_database_stale_reads_total",
                             "Reads that were answered from the snapshot",
                             reader(&store_status::stale_reads));
}

store_module::store_module(const module_context& node)
    : durable_store(node.parts.settings.store, node.parts.log), node_(node) {
  const auto modules = node.runtime->declarations;
  implementation()->modules = tables_of(modules);
  if (const auto& simulated = node.runtime->tree.surroundings().store) {
    implementation()->simulated = {
        [simulated] {
          return (simulated->now().time_since_epoch() + detail::simulated_store::epoch) /
                 std::chrono::milliseconds(1);
        },
        [simulated](const std::function<void()>& call) { return simulated->use(call); }};
  }
  const auto is_user = [](const module_declaration* module) {
    return module->name != "cluster" && !module->uses_store_on_demand &&
           (std::ranges::count(module->needs, "store") > 0 ||
            std::ranges::count(module->uses, "store") > 0);
  };
  serves_modules_ = std::ranges::any_of(modules, is_user) ||
                    std::ranges::count(modules, "cluster", &module_declaration::name) == 0;
}

// Without tables of modules that need them now, it creates nothing.
error store_module::check_tables() const {
  if (auto problem = implementation()->queued.check(); problem.code == errc::bad_config)
    return problem;
  if (implementation()->modules.empty() || !serves_modules_) {
    const result<std::uint32_t> version = schema_version();
    if (!version || *version <= latest_schema) return {};
  }
  return implementation()->prepare_module_tables();
}

// A database that is down does not keep a node from starting. The store logs and counts its failures itself.
void store_module::add_services(group& services) {
  if (!serves_modules_ && !serves_cluster_) return;
  if (const error problem = check_tables(); problem.code == errc::bad_config)
    throw std::runtime_error(problem.text);
  define_store_metrics(*node_.runtime->parts.readable_metrics, *this);
  if (serves_cluster_) return;
  services.every(std::chrono::seconds(1), "store-outbox",
                 [store = durable_store(*this)] { static_cast<void>(store.recover()); });
}

std::vector<component_health> store_module::health_report() const {
  if (!serves_modules_ && !serves_cluster_) return {};
  const std::string problem = status().problem;
  return {{"store", problem.empty() ? health::healthy : health::degraded, problem}};
}

}  // namespace troupe::store

troupe::module_definition troupe::store_module() {
  auto module = define_module<store::store_module>("store").settings(detail::store_keys());
  module.declaration().is_foundation = true;
  // Its own migrations can also be taken back, so they are in migrations.cpp.
  module.declaration().tables = {
      "troupe_migrations", "troupe_module_migrations", "troupe_identity", "troupe_leases",
      "troupe_values",     "troupe_settings",          "troupe_audit",    "troupe_audit_head"};
  return module;
}

#include "runtime/store/store_module.hpp"

#include <troupe/process.hpp>
#include <troupe/support/hex.hpp>

#include <prometheus/histogram.h>

#include <algorithm>
#include <stdexcept>

#include "runtime/node/node_context.hpp"
#include "runtime/service/fault_agent.hpp"
#include "runtime/store/presence.hpp"
#include "runtime/store/shared_state.hpp"
#include "runtime/store/sqlite.hpp"
#include "runtime/store/store_data.hpp"

namespace troupe::store {
namespace {

struct call_histograms {
  explicit call_histograms(metric_registry& metrics)
      : waits(metrics.latency("troupe_database_wait_seconds",
                              "Time that a call to the store has waited for a connection")),
        queries(metrics.latency("troupe_database_query_seconds",
                                "Time of a query or a transaction of the store")) {}

  prometheus::Histogram& waits;
  prometheus::Histogram& queries;
};

void define_pool_metrics(metric_registry& metrics, const durable_store& store) {
  using status = database::pool_status;
  const auto reader = [&](std::uint64_t status::* number) {
    return [state = store.implementation(), number] {
      return static_cast<double>(state->pool.connections().*number);
    };
  };
  for (const auto& [state, number] :
       {std::pair{"used", &status::in_use}, {"idle", &status::idle}}) {
    metrics.observable_gauge("troupe_database_connections", "Connections to the store",
                             reader(number), {{"state", state}});
  }
  metrics.observable_gauge("troupe_database_max_connections", "The size of the pool",
                           reader(&status::max_connections));
  metrics.observable_gauge("troupe_database_waiting_calls", "Calls that wait for a connection",
                           reader(&status::waiting));
  metrics.observable_counter("troupe_database_pool_exhausted_total",
                             "Calls that got no connection within store.timeout",
                             reader(&status::exhausted));
  static_cast<void>(call_histograms(metrics));
}

// A store that is used on demand gets its series and its note with its first call. The times are those of the
// machine, so a simulation, which must be repeatable, counts them as 0.
void observe_calls(const std::shared_ptr<metric_registry>& metrics, const durable_store& store,
                   crash_note* note) {
  const double seconds_per_ms = store.implementation()->simulated.clock_ms ? 0 : 1e-3;
  store.implementation()->pool.observe(
      [metrics, &store, note, seconds_per_ms, times = std::shared_ptr<call_histograms>()](
          duration waited, duration elapsed) mutable {
        if (!times) {
          if (note != nullptr) note->create();
          define_store_metrics(*metrics, store);
          times = std::make_shared<call_histograms>(*metrics);
        }
        times->waits.Observe(in_milliseconds(waited) * seconds_per_ms);
        times->queries.Observe(in_milliseconds(elapsed) * seconds_per_ms);
      });
}

std::shared_ptr<default_store> default_store_of(const module_context& node) {
  const options& settings = node.parts.settings;
  return default_store::of(settings.store,
                           {.lone_node = settings.cluster.enabled() ? "" : settings.node.name},
                           node.parts.log);
}

store_section with_file_of(const default_store* unnamed, store_section settings) {
  if (unnamed != nullptr) settings.file = unnamed->file();
  return settings;
}

}  // namespace

void define_store_metrics(metric_registry& metrics, const durable_store& store) {
  const auto reader = [&](std::uint64_t store_status::* number) {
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
  define_pool_metrics(metrics, store);
}

store_module::store_module(const module_context& node)
    : store_module(node, default_store_of(node)) {}

store_module::store_module(const module_context& node, std::shared_ptr<default_store> unnamed)
    : durable_store(with_file_of(unnamed.get(), node.parts.settings.store), node.parts.log),
      node_(node),
      heartbeat_(std::make_shared<heartbeat_state>(hex_number(node.seed(), 16))) {
  implementation()->unnamed = std::move(unnamed);
  const auto modules = node.declarations();
  implementation()->modules = tables_of(modules);
  if (const auto& simulated = node.runtime->tree.surroundings().store) {
    simulated->allow_failover(copy_sqlite);
    implementation()->simulated = {
        [simulated] {
          return (simulated->now().time_since_epoch() + detail::simulated_store::epoch) /
                 std::chrono::milliseconds(1);
        },
        [simulated](const std::function<void()>& call) { return simulated->use(call); },
        [simulated] { return simulated->generation(); }};
  } else if (detail::fault_agent* const agent = detail::fault_agent::of_this_process()) {
    implementation()->simulated.use =
        std::bind_front(&detail::fault_agent::use_store, agent, settings().timeout);
  }
  if (!node.parts.is_simulated && !is_worker_process()) {
    crash_note_ =
        std::make_unique<crash_note>(node.parts.settings, settings().file, node.parts.log);
    *node.runtime->parts.last_crash = crash_note_->last_crash();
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
  implementation()->pool.hide_address(settings().file);
  presence_ = mark_presence(implementation()->settings);
  observe_calls(node_.parts.node_metrics, *this, crash_note_.get());
  parent_of_watch_ = parent_of_heartbeat_ = services;
  start_watching();
  start_heartbeat();
  if (!serves_modules_ && !serves_cluster_) return;
  for (const module_declaration* module : node_.declarations()) {
    if (!module->is_built_in && !module->migrations.empty())
      implementation()->require_own(data_kind::module, module->name);
  }
  if (const error problem = check_tables(); problem.code == errc::bad_config)
    throw std::runtime_error(problem.text);
  define_store_metrics(*node_.parts.node_metrics, *this);
  if (serves_cluster_) return;
  services.every(std::chrono::seconds(1), "store-outbox",
                 [store = durable_store(*this)] { static_cast<void>(store.recover()); },
                 {.thread = worker_thread::borrowed});
}

void store_module::add_listener(std::string query, listener notify) {
  watched_->update([&](std::vector<watched_query>& all) {
    all.push_back({std::move(query), std::move(notify)});
  });
  start_watching();
}

// A node without listeners does not get the worker.
void store_module::start_watching() {
  if (!parent_of_watch_ || watched_->get()->empty()) return;
  const auto make_worker = [node = node_, store = durable_store(*this),
                            queries = watched_](worker_context& context) {
    return watch_worker(node, store, queries, context);
  };
  std::exchange(parent_of_watch_, std::nullopt)
      ->add_service(detail::bare_worker("store-watch", make_worker,
                                        {.blocking = true, .thread = worker_thread::borrowed}));
}

void store_module::join(std::function<void(sql_connection&)> write) {
  heartbeat_->writers.update(
      [&](std::vector<heartbeat_state::writer>& all) { all.push_back(std::move(write)); });
  start_heartbeat();
}

void store_module::start_heartbeat() {
  if (!parent_of_heartbeat_ || heartbeat_->writers.get()->empty()) return;
  group parent = *std::exchange(parent_of_heartbeat_, std::nullopt);
  heartbeat_worker_.start(
      node_, parent, "store-presence",
      {.period = store_presence::period, .first_after = std::chrono::milliseconds(20)},
      [node = node_, store = durable_store(*this), state = heartbeat_](worker_context& context) {
        return heartbeat_worker(node, store, state, context);
      });
}

// A store that hangs must not delay the stop.
void store_module::prepare_stop(time_point /*until*/) {
  heartbeat_->is_leaving = true;
  if (heartbeat_->is_listed && !heartbeat_->is_cut_off && status().problem.empty())
    static_cast<void>(heartbeat_worker_.call({}, std::chrono::milliseconds(500)));
}

void store_module::release() {
  parent_of_watch_.reset();
  parent_of_heartbeat_.reset();
  implementation()->pool.observe({});
  presence_.reset();
  if (crash_note_ && node_.has_started()) crash_note_->confirm_start();
  crash_note_.reset();
}

std::vector<component_health> store_module::health_report() const {
  if (!serves_modules_ && !serves_cluster_) return {};
  const std::string problem = status().problem;
  return {{"store", problem.empty() ? health::healthy : health::degraded, problem}};
}

}  // namespace troupe::store

troupe::module_definition troupe::store_module() {
  auto module =
      define_module<store::store_module>("store").built_in().settings(detail::store_keys());
  module.keeps(store::data_declarations());
  module.alert({"store_pool_exhausted",
                "Calls to the store found no free connection; see store.connections",
                {{"metric", "troupe_database_pool_exhausted_total"},
                 {"aggregation", "increase"},
                 {"threshold", "0"},
                 {"severity", "error"}}});
  module.declaration().is_foundation = true;
  // Its own migrations can also be taken back, so they are in migrations.cpp.
  module.declaration().tables = {
      "troupe_migrations", "troupe_module_migrations", "troupe_identity", "troupe_leases",
      "troupe_values",     "troupe_settings",          "troupe_audit",    "troupe_audit_head"};
  return module;
}

#include "runtime/service/service_assembly.hpp"

#include <troupe/keeper.hpp>
#include <troupe/support/text.hpp>

#include <stdexcept>
#include <tuple>

#include "messages/versions.hpp"
#include "runtime/config/service_keys.hpp"
#include "runtime/service/applicable_options.hpp"
#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/group_orders.hpp"
#include "runtime/service/keys/key_branch.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_branch.hpp"
#include "runtime/service/worker_pool.hpp"

namespace troupe::detail {

namespace {

void check_types_of_options(const service_definition& definition) {
  const auto differs = [](const std::type_info* stated, const codec& actual) {
    return stated != nullptr && (actual.type == nullptr || *stated != *actual.type);
  };
  const service_options& options = definition.options;
  const auto& [request, response] = definition.codecs;
  const service_shadow shadow = options.shadow.value_or(service_shadow{});
  if (differs(shadow.request_type, request) || differs(shadow.response_type, response) ||
      differs(options.warm_up.request_type, request)) {
    throw bad_option(definition, "shadow and warm_up must have the types of the service");
  }
}

error pass_on_invalidation(const std::weak_ptr<group_observer>& observer, const std::string& path,
                           const any_value& request) {
  const auto alive = observer.lock();
  return alive && alive->invalidated ? alive->invalidated(path, request) : error{};
}

bool is_keeper(const service_definition& definition) {
  const std::type_info* request = definition.codecs.request.type;
  return request != nullptr && *request == typeid(keeper_request);
}

// No caller depends on a shadow, and the module of a keeper reports its troubles itself.
std::shared_ptr<service_metrics> metrics_for_health(const service_definition& definition,
                                                    const service_policies& policies,
                                                    bool is_shadow) {
  return is_shadow || is_keeper(definition) ? nullptr : policies.metrics;
}

void claim_series(const service_host& host, const std::string& service,
                  const service_options& options, const std::shared_ptr<worker_starts>& user) {
  telemetry::member_series& series = *host.parts().series;
  series.claim(service, user, host.now());
  if (options.objective.latency > duration{0})
    series.claim(objective_name(service), user, host.now());
}

// Handles, open calls and actors that have not ended yet may keep each of these beyond the removal of the service.
void add_series_users(telemetry::member_series& series, const std::string& service,
                      const service_policies& policies) {
  const std::initializer_list<std::shared_ptr<const void>> users{
      policies.chain,        policies.metrics,
      policies.cache,        policies.fallback,
      policies.batch_counts, policies.breaker ? policies.breaker->metrics() : nullptr};
  for (const std::shared_ptr<const void>& user : users) series.add_user(service, user);
}

// Lists the branch for reloads. Returns null if its number of workers cannot change.
std::shared_ptr<worker_pool> register_pool(const service_definition& definition,
                                           const service_connections& connections,
                                           const std::shared_ptr<worker_starts>& starts) {
  if (is_keeper(definition)) return nullptr;
  const tree_parts& parts = connections.host->parts();
  std::string_view obstacle;
  std::shared_ptr<worker_pool> pool;
  if (definition.is_bare) {
    obstacle = "a pipeline has exactly one worker";
  } else if (definition.unoffered_codecs.request.type != nullptr) {
    obstacle = "a keyed service or a singleton keeps the workers with which it has started";
  } else {
    pool = std::make_shared<worker_pool>(
        worker_pool::dependencies{.requests_per_worker = requests_per_worker(definition.options),
                                  .host = connections.host,
                                  .calls = connections.calls,
                                  .starts = starts,
                                  .started = connections.started,
                                  .log = parts.log});
  }
  const service_options& options = definition.options;
  connections.node.processes->pools.add(
      {.service = definition.name,
       .lifetime = starts,
       .pool = pool,
       .obstacle = obstacle,
       .own = {options.worker_count(), options.min_workers, options.max_workers}},
      parts);
  return pool;
}

// Returns their part of `max_open`. That is 0 with a dispatcher, whose present capacity the client adds itself.
std::uint64_t set_first_workers(service_options& options, const service_connections& connections) {
  if (!connections.calls) return requests_per_worker(options);
  if (connections.pool) options.workers = connections.pool->target();
  connections.calls->set_capacity(std::uint64_t{requests_per_worker(options)} *
                                  options.worker_count());
  return 0;
}

}  // namespace

std::invalid_argument bad_option(const service_definition& definition, std::string_view text) {
  return std::invalid_argument(concat({"options of the service '", definition.name, "': ", text}));
}

service_options shadow_options(const service_options& of_version) {
  return {.workers = 1,
          .blocking = true,
          .deadline = of_version.deadline,
          .breaker = {.enabled = false},
          .idempotent = true,  // It is `safe_to_shadow`, and gets a copy of each attempt.
          .retries = {.attempts = 1},
          .interceptors = of_version.interceptors,
          .version = of_version.version,
          .start_time = of_version.start_time,
          .isolated = of_version.isolated,
          .isolation = {.max_memory_bytes = of_version.isolation.max_memory_bytes,
                        .max_run_time = of_version.isolation.max_run_time,
                        .spares = 0,
                        .max_message_bytes = of_version.isolation.max_message_bytes}};
}

void apply_settings(const std::vector<service_setting>& settings, service_definition& definition) {
  if (is_keeper(definition)) return;
  const std::pair own_bounds{definition.options.min_workers, definition.options.max_workers};
  for (const auto& setting : settings) {
    if (setting.service != definition.name) continue;
    if (const auto problem = apply_setting(setting, definition.options)) {
      throw std::invalid_argument(setting.origin + ": services." + setting.service + "." +
                                  setting.key + ": " + *problem);
    }
  }
  // The `pool_registry` applies these two keys, so that a reload can return to the program's bounds.
  std::tie(definition.options.min_workers, definition.options.max_workers) = own_bounds;
}

namespace {

void require_valid_options(const service_definition& definition, bool is_simulated) {
  if (const error problem = check(definition.options)) throw bad_option(definition, problem.text);
  check_types_of_options(definition);
  if (const error problem = check_isolation(definition, is_simulated))
    throw bad_option(definition, problem.text);
}

}  // namespace

assembled_service assemble_service(const service_definition& definition, const service_place& place,
                                   const service_environment& environment,
                                   const service_relatives& relatives) {
  const service_options& options = definition.options;
  const auto& parts = environment.host->parts();
  require_valid_options(definition, parts.is_simulated);
  const std::string own_path =
      concat({relatives.group_path, "/", definition.name});  // also for a shadow
  if (place.branch == own_path) require_applicable_options(definition, parts.settings.services);
  const auto starts = std::make_shared<worker_starts>();
  claim_series(*environment.host, place.service, options, starts);
  const auto policies =
      make_policies(place.service, place.branch, definition, environment.host, relatives.fallback);
  add_series_users(*parts.series, place.service, policies);
  const std::string named = options.version.value_or("");
  const std::string version = named.empty() ? std::string(default_version) : named;
  // Spans call "services/shop/pricing" what a cluster calls it: "shop/pricing".
  const routing::span_target spans{parts.traces, place.service.substr(place.service.find('/') + 1),
                                   version};
  service_connections connections{
      .path = place.branch,
      .host = environment.host,
      .router = std::make_shared<actor_slot>(),
      .policies = policies,
      .started = std::make_shared<start_outcome>(),
      .caller = place.service,
      .spans = spans,
      .calls = definition.is_bare ? nullptr : std::make_shared<dispatcher>(policies),
      .requests_per_thread = place.requests_per_thread,
      .site = {own_path.substr(own_path.find('/') + 1), version},
      .node = environment};
  service_definition in_tree = definition;
  if (is_isolated(definition)) isolate(in_tree, parts.is_simulated);
  report_starts(in_tree, starts);
  in_tree.name = place.name;
  if (place.name != definition.name) in_tree.options.objective = {};  // The service watches it.
  const bool is_shadow = place.service != own_path;
  const bool is_built_in = environment.processes->roster.is_built_in(own_path);
  if (!is_shadow) connections.pool = register_pool(definition, connections, starts);
  connections.self = relatives.self;
  const std::uint64_t running = set_first_workers(in_tree.options, connections);
  auto client = std::make_shared<routed_service_client>(routed_service_client::dependencies{
      .name = place.branch,
      .deadline = options.deadline,
      .work_id = definition.work_id,
      .cost = std::chrono::milliseconds(options.blocking ? 1 : 0),
      .hedges = options.retries.hedge_ratio > 0,
      .host = environment.host,
      .router = connections.router,
      .open_in_node = is_built_in && !is_shadow ? environment.upkeep : place.open_requests,
      .max_open = running + options.waiting_limit + policies.max_held,
      .log = parts.log,
      .metrics = policies.metrics,
      .cache = policies.cache,
      .fallback = policies.fallback,
      .version = version,
      .traces = parts.traces,
      .span_name = spans.service,
      .calls = connections.calls,
      .on_invalidation =
          std::bind_front(pass_on_invalidation, std::weak_ptr(environment.observer), place.service),
      .self = connections.self});
  if (!place.is_version()) connections.self->set_client(client);
  const auto keys = place.branch == own_path ? open_keys(in_tree, connections, client) : nullptr;
  connections.keys = keys;
  service_roster& roster = environment.processes->roster;
  roster.add({.path = place.branch,
              .starts = starts,
              .calls = connections.calls,
              .client = client,
              .serves_program = !is_shadow && !is_built_in,
              .metrics = metrics_for_health(definition, policies, is_shadow),
              .keys = keys});
  auto child = service_child(parts, in_tree, connections);
  if (!definition.is_bare) child.spec.restart_backoff = member_backoff();
  const bool has_objective = in_tree.options.objective.latency > duration{0};
  return {{.child = std::move(child),
           .actor = connections.router,
           .gate = policies.breaker,
           .objective = has_objective ? objective_name(place.branch) : std::string{},
           .client = client,
           .codecs = definition.codecs,
           .self = connections.self},
          {client, connections.started, policies.breaker ? policies.breaker->metrics() : nullptr},
          keys};
}

}  // namespace troupe::detail

#include "runtime/node/node_core.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include "runtime/config/reload.hpp"
#include "runtime/node/agent_setup.hpp"
#include "runtime/node/call_drain.hpp"
#include "runtime/node/health.hpp"
#include "runtime/node/inspection_routes.hpp"
#include "runtime/node/node_metrics.hpp"
#include "runtime/node/node_routes.hpp"
#include "runtime/node/node_watchdog.hpp"
#include "runtime/node/orphan_reaper.hpp"
#include "runtime/node/pool_thread.hpp"
#include "runtime/node/sla_branch.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/node/worker_resizer.hpp"
#include "runtime/page/page_routes.hpp"
#include "runtime/telemetry/open_metrics.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::detail {

namespace {

constexpr auto http_stop_timeout = std::chrono::seconds(2);  // to send the last responses

// Modules may belong to the embedding program. If one throws, the stop still has to reach its end.
void stop_step(const module_list& modules, const logger& log,
               const std::function<void(node_module*)>& step) {
  if (order_of_this_process()) return;  // Its modules have not started, and have nothing to save.
  for (const auto& module : modules) {
    try {
      step(module.get());
    } catch (...) {
      log.error("module_threw", {{"reason", text_of(std::current_exception())}});
    }
  }
}

// A reload that failed leaves an entry without a metric for an objective that it may have started. If that
// has never reported, the next reload must not say that it is removed or begins anew.
options without_unstarted_objectives(options settings,
                                     const std::vector<objective_status_ptr>& statuses) {
  std::erase_if(settings.objectives, [&](const objective& entry) {
    const auto is_its_status = [&](const auto& status) {
      return status->definition.name == entry.name;
    };
    return entry.metric.name.empty() && std::ranges::none_of(statuses, is_its_status);
  });
  return settings;
}

template <class T>
T checked(result<T> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

module_plan plan_of(const std::vector<module_factory>& modules) {
  std::vector<const module_declaration*> declarations;
  declarations.reserve(modules.size());
  for (const auto& module : modules) declarations.push_back(module.declaration.get());
  return checked(plan_modules(declarations));
}

system_extension extension_of(const module_plan& plan, const options& settings,
                              const tree_hooks& hooks) {
  return [&](caf::actor_system_config& config) {
    if (hooks.extend_system) hooks.extend_system(config);
    for (const auto* module : plan.declarations) {
      if (module->extend_system) module->extend_system(settings, config);
    }
  };
}

error still_starting() { return {errc::unavailable, "the node is starting"}; }

}  // namespace

const module_list& modules_of(const node_context* node) {
  static const module_list none;
  return node != nullptr && node->modules != nullptr ? *node->modules : none;
}

node_core::node_core(options settings, const std::vector<module_factory>& modules, tree_hooks hooks)
    : factories_(confined_in_worker(modules, settings)),
      plan_(plan_of(factories_)),
      telemetry_(settings.log, hooks.simulated.has_value()),
      parts_(checked(complete_settings(std::move(settings), plan_)), telemetry_.metrics,
             telemetry_.log),
      tree_(parts_.settings.node, telemetry_.log, extension_of(plan_, parts_.settings, hooks),
            hooks.simulated),
      supervision_([this] { return tree_.counters(); }, [this] { return tree_.clock()->now(); }),
      http_(*telemetry_.metrics, telemetry_.log, hooks.simulated) {
  // Actors refer to their metrics without owning the registry.
  tree_.keep_for_actors(telemetry_.metrics);
  parts_.is_simulated = hooks.simulated.has_value();
  if (hooks.simulated)
    parts_.simulated_epoch = simulated_store::epoch - hooks.simulated->clock_lead;
  parts_.outside = tree_.surroundings().outside;
  if (!hooks.simulated && !order_of_this_process()) {
    report_fatal_signals(parts_.settings.log);
    reap_orphans_as_init();
    parts_.watch = make_watchdog(telemetry_, tree_.system());
  }
  parts_.traces = std::make_shared<tracer>(
      tree_.clock(), hooks.simulated ? hooks.simulated->boot : tree_.new_seed(),
      tracing::resource{"troupe", parts_.settings.node.name}, parts_.is_simulated);
  parts_.traces->observe_kept([metrics = std::weak_ptr(telemetry_.metrics)](const auto& kept) {
    if (const auto alive = metrics.lock()) alive->exemplars().add(kept);
  });
  if (hooks.simulated && hooks.simulated->prepare_tracer)
    hooks.simulated->prepare_tracer(*parts_.traces);
  program_parts_ = static_cast<const module_parts&>(parts_);
  program_parts_.node_metrics = telemetry::metrics_for_program(telemetry_.metrics);
  try {
    construct_modules();
    start(std::move(hooks));
  } catch (...) {
    std::erase(modules_, nullptr);
    end();
    throw;
  }
}

node_core::~node_core() { end(); }

// Actors that were left behind may still read metrics whose values come from this node.
void node_core::end() {
  stop();
  std::call_once(has_stopper_, [] {});
  if (stopper_.joinable()) stopper_.join();
  telemetry_.metrics->remove_callbacks();
}

void node_core::construct_modules() {
  modules_.resize(factories_.size());
  for (const auto index : plan_.start_order) {
    const auto position = std::ranges::find(plan_.stop_order, index) - plan_.stop_order.begin();
    auto& module = modules_[static_cast<std::size_t>(position)] = factories_[index].make(context_);
    by_start_.push_back(module.get());
    if (!factories_[index].declaration) continue;
    for (const auto& describe : factories_[index].declaration->interceptors)
      parts_.interceptors->definitions.push_back(describe(*module));
  }
}

// The HTTP server starts first, so that clients learn that the node is starting.
void node_core::start(tree_hooks hooks) {
  const auto read_counters = [this] {
    return tree_.clock()->may_wait() ? supervision_.read() : supervision_.latest();
  };
  define_node_metrics(*telemetry_.metrics, {.ready = [this] { return !check_readiness(); },
                                            .supervision = read_counters});
  if (parts_.watch) define_watchdog_metrics(*telemetry_.metrics, parts_.watch);
  if (parts_.settings.http.enabled) start_http();
  start_tree(std::move(hooks));
  if (auto* services = find_module_if_present<group>(modules_)) {
    group& yielding = built_in_services_.emplace(services->for_built_in_modules());
    for (std::size_t position = 0; position < by_start_.size(); ++position) {
      const module_factory& factory = factories_[plan_.start_order[position]];
      const bool is_built_in = factory.declaration && factory.declaration->is_built_in;
      add_services_of(*by_start_[position], factory, is_built_in ? yielding : *services);
    }
  }
  renew_routes();
  has_started_ = true;
  telemetry_.log.info("node_ready", {{"name", parts_.settings.node.name}});
}

void node_core::start_tree(tree_hooks hooks) {
  supervision::tree_environment environment;
  environment.seed = parts_.settings.node.seed;
  environment.decorate = std::move(hooks.decorate);
  environment.log =
      [changes = parts_.changes, clock = tree_.clock(),
       observe = std::move(hooks.on_lifecycle_event)](const supervision::lifecycle_event& event) {
        if (event.reason && event.reason.code != errc::stopping) {
          changes->add({.type = node_change::kind::restart,
                        .subject = event.path,
                        .text = concat({"restart of ", event.path, ": ", event.reason.text}),
                        .time = clock->now()});
        }
        if (observe) observe(event);
      };
  if (hooks.simulated) environment.time = hooks.simulated->actor_time;
  environment.single_threaded = hooks.simulated.has_value();
  std::vector<module_children> children;
  for (auto* module : by_start_)
    children.push_back(order_of_this_process() ? module_children{} : module->children());
  tree_.start(make_tree(parts_, std::move(children)), std::move(environment));
}

void node_core::start_http() {
  for (auto& route : page::page_routes(plan_.declarations)) http_.add(std::move(route), true);
  for (auto& route : node_routes(*this, http_.routes())) http_.add(std::move(route), true);
  for (auto& route : inspection_routes(context_)) http_.add(std::move(route), true);
  for (std::size_t position = 0; position < by_start_.size(); ++position) {
    const auto& declaration = factories_[plan_.start_order[position]].declaration;
    std::vector<http_route> routes = by_start_[position]->routes();
    if (routes.empty() && declaration && !declaration->is_built_in)
      renewable_routes_.try_emplace(position);
    for (auto& route : routes) {
      if (route.awaits_services) make_renewable(route, position);
      if (declaration && route.handler) route.handler = once_started(std::move(route.handler));
      try {
        http_.add(std::move(route), declaration && declaration->is_built_in);
      } catch (const std::invalid_argument& defect) {
        if (!declaration) throw;
        throw std::runtime_error(concat({"module '", declaration->name, "', ", defect.what()}));
      }
    }
  }
  http_.start(parts_.settings.http, parts_.traces, parts_.settings.node.scheduler_threads);
}

// The server reads the latest route only once the node has started.
void node_core::make_renewable(http_route& route, std::size_t position) {
  const auto latest = renewable_routes_[position].emplace_back(std::make_shared<http_route>(route));
  route.handler = once_started([latest](http_request request, http_responder respond) {
    latest->handler(std::move(request), std::move(respond));
  });
  route.on_overload = [this, latest] {
    if (has_started_ && latest->on_overload) latest->on_overload();
  };
}

void node_core::renew_routes() {
  for (const auto& [position, routes] : std::exchange(renewable_routes_, {})) {
    for (const http_route& renewed : by_start_[position]->routes()) {
      if (routes.empty()) {
        telemetry_.log.warn("route_ignored",
                            {{"path", renewed.path},
                             {"remedy", "make it in routes(), which precedes add_services"}});
      }
      for (const auto& route : routes)
        if (route->method == renewed.method && route->path == renewed.path) *route = renewed;
    }
  }
}

http_handler node_core::once_started(http_handler handler) const {
  return [this, handler = std::move(handler)](http_request request, http_responder respond) {
    if (!has_started_) return respond(error_response(still_starting()));
    handler(std::move(request), std::move(respond));
  };
}

bool node_core::is_stalled() const noexcept { return parts_.watch && parts_.watch->is_stalled(); }

bool node_core::live() const noexcept {
  return tree_.lifecycle().live() &&
         (!parts_.watch || parts_.watch->hung_threads() <= watchdog::max_hung_threads);
}

error node_core::check_readiness() const {
  if (is_draining_) return {errc::stopping, "the node is stopping"};
  if (const auto permit = tree_.lifecycle().enter(); !permit) return permit.error();
  if (!has_started_) return still_starting();
  if (is_stalled()) return {errc::unavailable, watchdog::stall_reason};
  for (const auto& module : modules_) {
    if (auto reason = module->check_readiness()) return reason;
  }
  return {};
}

// The tree is asked first, so that no lock of the metrics is held while it takes its time.
std::string node_core::metrics_text(bool with_exemplars) const {
  static_cast<void>(supervision_.read());
  parts_.series->sweep(tree_.clock()->now());
  return with_exemplars ? telemetry_.metrics->text_with_exemplars() : telemetry_.metrics->text();
}

std::uint64_t node_core::open_requests() const {
  std::uint64_t open = 0;
  for (const auto& module : modules_) open += module->open_requests();
  return open;
}

result<reload_report> node_core::reload(const result<options>& wanted) {
  const std::lock_guard hold(reload_lock_);
  const auto complete =
      wanted ? complete_settings(confined_for_harness(*wanted, plan_.declarations), plan_) : wanted;
  auto report = complete ? apply(*complete) : complete.error();
  const auto& log = telemetry_.log;
  last_reload_gauge(*telemetry_.metrics).Set(report ? 1 : 0);
  if (report) {
    for (const auto& setting : report->changed) log.warn("setting_changed", {{"setting", setting}});
    for (const auto& setting : report->needs_restart)
      log.warn("restart_needed", {{"setting", setting}});
    parts_.changes->add(
        {.type = node_change::kind::reload,
         .subject = {},
         .text = concat({"reload of the configuration", report->changed.empty() ? "" : ": ",
                         join(report->changed, ", ")}),
         .time = tree_.clock()->now()});
    log.info("reloaded", {{"changes", std::to_string(report->changed.size())}});
    return report;
  }
  // Whoever has moved the log file away relies on this, whatever is wrong with the settings.
  if (const auto problem = telemetry_.reopen_log(current_settings_.log)) {
    log.error("log_not_reopened", {{"reason", problem.text}});
  }
  log.error("reload_failed", {{"reason", report.error().text}});
  return report;
}

// Everything that a bad file can cause to fail comes before the first change.
result<reload_report> node_core::apply(const options& wanted) {
  if (is_draining_) return error{errc::stopping, "the node is stopping"};
  auto plan = plan_reload(without_unstarted_objectives(current_settings_, objectives()), wanted,
                          plan_.keys);
  if (!plan) return plan.error();
  auto& [settings, report] = *plan;
  auto server_config = settings.http.enabled ? http_.load(settings.http) : http::server_config{};
  if (!server_config) return server_config.error();
  if (auto problem = telemetry_.reopen_log(settings.log)) return problem;

  if (settings.http.enabled) http_.configure(*std::move(server_config), report.changed);
  if (auto* services = find_module_if_present<worker_resizer>(modules_))
    services->resize(wanted.services, report);
  error module_problem;
  for (const auto& module : modules_) {
    try {
      module->reload(settings);
    } catch (...) {
      module_problem = {errc::unavailable,
                        concat({"all but a module was reloaded: ",
                                text_of(std::current_exception()), "; reload again"})};
    }
  }
  settings.objectives = current_settings_.objectives;
  current_settings_ = std::move(settings);
  if (const auto problem =
          replace_objectives(parts_, tree_, current_settings_.objectives, wanted.objectives)) {
    return error{errc::unavailable,
                 concat({"all but the objectives was reloaded: ", problem.text, "; reload again"})};
  }
  if (module_problem) return module_problem;
  return std::move(report);
}

std::vector<component_health> node_core::health_report() const {
  if (is_stalled()) return {{"threads", health::unhealthy, watchdog::stall_reason}};
  auto report = evaluate_node({.tree = snapshot(),
                               .ready = ready(),
                               .live = tree_.lifecycle().live(),
                               .objectives = objectives(),
                               .breakers = breakers()});
  if (const auto hung = parts_.watch ? parts_.watch->hung_threads() : 0; hung > 0)
    report.push_back(evaluate_hung_threads(hung, live()));
  for (const auto& [name, reason] : parts_.complaints->all())
    report.push_back({name, health::degraded, reason});
  for (const auto& module : modules_)
    std::ranges::move(module->health_report(), std::back_inserter(report));
  return report;
}

std::vector<breaker_report> node_core::breakers() const {
  std::vector<breaker_report> out;
  for (const auto& module : modules_)
    std::ranges::move(module->breakers(), std::back_inserter(out));
  return out;
}

error node_core::order_breaker(std::string_view dependency, breaker_order order) {
  for (const auto& module : modules_) {
    if (auto outcome = module->order_breaker(dependency, order)) return *std::move(outcome);
  }
  return {errc::bad_input, "there is no breaker of that name; see GET /v1/breakers"};
}

void node_core::stop_from_any_thread() {
  if (this_pool_thread.system == nullptr || this_pool_thread.system != system_) return stop();
  std::call_once(has_stopper_, [this] { stopper_ = std::thread([this] { stop(); }); });
}

void node_core::stop() {
  std::call_once(stopped_, [this] {
    const auto& log = telemetry_.log;
    {
      const std::lock_guard wait_for_reload(reload_lock_);
      is_draining_ = true;
    }
    log.info("node_stopping", {{"open_requests", std::to_string(open_requests())}});
    const time_point drained = tree_.clock()->now() + parts_.settings.node.drain_time;
    stop_step(modules_, log, [&](node_module* module) { module->prepare_stop(drained); });
    // Requests that the server has accepted may not have reached their modules yet.
    auto* const server = http_.server();
    if (server != nullptr) server->drain(drained);
    const bool was_ready = tree_.begin_stop() && has_started_;
    if (auto* const calls = find_module_if_present<call_drain>(modules_))
      calls->await_calls(drained);
    stop_step(modules_, log, [&](node_module* module) { module->close(drained); });
    if (server != nullptr) server->stop(http_stop_timeout);
    stop_step(modules_, log, [&](node_module* module) { module->save(was_ready); });
    if (parts_.watch && parts_.watch->hung_threads() > 0) tree_.expect_lost_threads();
    tree_.stop([&] {
      if (parts_.watch) parts_.watch->stop();
      stop_step(modules_, log, &node_module::release);
      parts_.objectives->clear();
    });
    log.info("node_stopped");
  });
}

}  // namespace troupe::detail

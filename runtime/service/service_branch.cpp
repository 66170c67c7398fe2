#include "runtime/service/service_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/router.hpp>
#include <troupe/module/spawn_on.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/thread_priority.hpp>

#include <algorithm>
#include <atomic>
#include <stdexcept>
#include <utility>

#include "messages/versions.hpp"
#include "runtime/node/sla_branch.hpp"
#include "runtime/service/calls/batch_job.hpp"
#include "runtime/service/calls/service_router_actor.hpp"
#include "runtime/service/keys/key_branch.hpp"
#include "runtime/service/policies/policy_branch.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_id.hpp"
#include "runtime/service/worker/service_worker_actor.hpp"
#include "runtime/shared/log_limit.hpp"

namespace troupe::detail {

namespace {

constexpr duration quarantine_time = std::chrono::minutes(5);  // as in `compute_section`
constexpr duration failed_start_pause = std::chrono::milliseconds(10);

routing::routing_options routing_rules(const service_options& options) {
  routing::routing_options rules;
  rules.waiting_limit = options.waiting_limit;
  rules.pool_depth = options.batch.max_size > 1 ? 1 : options.max_concurrent();
  rules.kills_limit = options.max_attempts();
  rules.item_kills_limit = options.max_attempts_of_items();
  rules.quarantine_time = quarantine_time;
  rules.retries = {options.retries.ratio, options.retries.hedge_ratio, options.retries.reserve};
  return rules;
}

objective objective_of(const std::string& service, const service_objective& promised) {
  objective out;
  out.name = objective_name(service);
  out.metric = {"troupe_service_requests_total", {{"service", service}, {"outcome", "good"}}};
  out.of = metric_selector{"troupe_service_requests_total", {{"service", service}}};
  out.kind = metric_kind::counter;
  out.by = aggregation::share;
  out.target = promised.target;
  return out;
}

/// Creates the workers of a service. Reports when all have started for the first time, or why one has
/// not.
class worker_factory {
 public:
  worker_factory(const service_definition& definition, std::shared_ptr<start_outcome> outcome)
      : make_(std::make_shared<make_function>(definition.make_worker)),
        has_batches_(definition.options.batch.max_size > 1),
        missing_(definition.options.worker_count()),
        outcome_(std::move(outcome)) {}
  /// For a worker that is added after the start. Its failures delay no other worker.
  explicit worker_factory(const worker_factory* first)
      : make_(first->make_),
        has_batches_(first->has_batches_),
        missing_(0),
        outcome_(first->outcome_) {}

  [[nodiscard]] std::unique_ptr<any_worker> make(worker_context& context) {
    try {
      auto worker = (*make_)(context);
      if (has_batches_) worker = unpack_batches(std::move(worker), true);
      if (--missing_ == 0) outcome_->set({});
      return worker;
    } catch (...) {
      outcome_->set({errc::crashed, text_of(std::current_exception())});
      has_failed_ = true;
      throw;
    }
  }

  /// A worker that was created on its own thread ends if that fails, and its supervisor would start
  /// the next one at once. This makes the next start fail instead, so that it waits.
  void check_last_start(bool has_own_thread) {
    if (has_own_thread && has_failed_.exchange(false)) {
      throw std::runtime_error("the previous worker could not be created");
    }
  }

 private:
  using make_function = std::function<std::unique_ptr<any_worker>(worker_context&)>;

  const std::shared_ptr<make_function> make_;
  const bool has_batches_;
  std::atomic<std::int64_t> missing_;
  std::atomic<bool> has_failed_ = false;
  std::shared_ptr<start_outcome> outcome_;
};

std::shared_ptr<const request_screen> screen_of_service(const tree_parts& parts,
                                                        const service_definition& definition,
                                                        const code_site& site) {
  const std::shared_ptr<quarantine_list> quarantine = parts.quarantine->lock();
  if (!quarantine) return nullptr;
  const codec& of_runner = definition.unoffered_codecs.request;
  return quarantine->screen_for(site,
                                of_runner.type != nullptr ? of_runner : definition.codecs.request);
}

supervised_child worker_child(const tree_parts& parts, const service_definition& definition,
                              const service_connections& connections, const std::string& id,
                              const std::shared_ptr<worker_factory>& factory) {
  const bool blocks = definition.options.blocking;
  const auto runs_on = blocks ? placement::detached : placement::pool;
  std::optional<duration> quick_time;
  if (!blocks)
    quick_time = std::chrono::microseconds(parts.settings.node.scheduler_threads == 1 ? 50 : 2);
  const auto ejections = std::make_shared<std::atomic<std::uint32_t>>();
  // A singleton must not exist twice, and the exception of a key does not end its worker.
  const bool may_overlap = !blocks && definition.unoffered_codecs.request.type == nullptr;
  const auto overlap = may_overlap ? std::make_shared<worker_overlap>() : nullptr;
  const worker_lanes lanes = lanes_of_worker(definition.options, connections, id);
  auto child = leaf_child(
      parts, id,
      [make_lane = lanes.make, factory, host = connections.host, log = parts.log,
       traces = parts.traces, runs_on,
       as_caller = std::make_shared<const call_attributes>(call_attributes{connections.caller}),
       timer_time = std::min<duration>(definition.options.deadline, std::chrono::years(1)),
       hang_time = definition.options.hang_time, on_hang = definition.on_hang,
       calls = connections.calls, quick_time, site = connections.site,
       thread = definition.options.thread, ejections, overlap,
       own_id = service_id(connections.caller), self = connections.self,
       screen = screen_of_service(parts, definition, connections.site),
       repeats = definition.options.max_attempts() > 1](spawn_context& context) {
        const bool has_own_thread =
            runs_on == placement::detached && !context.environment->single_threaded;
        factory->check_last_start(has_own_thread);
        return spawn_on<scheduled_worker>(
            context, runs_on, thread,
            service_worker_state::dependencies{
                .make_worker = [factory](worker_context& worker) { return factory->make(worker); },
                .context = {.path = context.path,
                            .incarnation = context.incarnation.value,
                            .seed = context.seed ^ host->entropy(),
                            .stop = context.stop,
                            .log = log,
                            .heir = context.heir},
                .host = host,
                .time = context.environment->time,
                .has_own_thread = has_own_thread,
                .repeats_begun_requests = repeats,
                .as_caller = as_caller,
                .timer_time = timer_time,
                .hang_time = hang_time,
                .on_hang = on_hang,
                .supervisor = context.parent,
                .traces = traces,
                .calls = calls,
                .quick_time = quick_time,
                .site = site,
                .schedule = has_own_thread ? nullptr : &scheduled_worker::schedule,
                .ejections = ejections,
                .screen = screen,
                .overlap = overlap,
                .service_id = own_id,
                .self = self,
                .lane = make_lane ? make_lane() : nullptr});
      },
      runs_on);
  child.publish = lanes.publish;
  return child;
}

supervised_child with_pauses(supervised_child child, const service_options& options) {
  auto& backoff = child.spec.restart_backoff;
  backoff.base = options.restarts.pause;
  backoff.max = std::max<duration>(backoff.base, std::chrono::seconds(10));
  backoff.after_failed_start = failed_start_pause;
  return child;
}

supervised_child router_child(const tree_parts& parts, const service_definition& definition,
                              const service_connections& connections) {
  auto setup = observed_router(parts, connections.path, routing_rules(definition.options));
  if (definition.keys) {
    setup.on_poisoned = [write = std::move(setup.on_poisoned), host = connections.host,
                         limit = std::make_shared<log_limit>()](const dead_letter& letter) {
      if (limit->admits(host->now())) write(letter);
    };
  }
  setup.gate = connections.policies.chain;
  setup.spans = connections.spans;
  // Only a simulation loses messages, and it has no watchdog.
  const auto& options = definition.options;
  setup.rules.reclaims_slots =
      !parts.watch || !(options.blocking || options.isolated) || options.hang_time == duration{0};
  setup.rules.detached_depth = connections.requests_per_thread;
  // The copies for a shadow have a limit of their own.
  const call_protection protection{.is_on = connections.requests_per_thread == 1,
                                   .frees_slots = frees_slots(options)};
  auto child = leaf_child(parts, "router",
                          [setup, protection, calls = connections.calls,
                           pool = connections.pool](spawn_context& context) {
                            return spawn_worker<actor_base<service_router_state>>(
                                context, placement::pool, calls, for_incarnation(setup, context),
                                protection, pool);
                          });
  child.publish = [slot = connections.router, calls = connections.calls](const caf::actor& handle) {
    slot->set(handle);
    calls->publish(handle);
  };
  return child;
}

}  // namespace

error check(const service_options& options) {
  const auto reject = [](const char* reason) { return error{errc::bad_config, reason}; };
  const auto is_fraction = [](double value) { return value >= 0 && value <= 1; };
  if (options.workers == 0U || options.workers > 10'000U) return reject("workers: 1 to 10000");
  if (options.concurrent == 0U) return reject("concurrent: at least 1");
  if (options.deadline <= duration{0}) return reject("deadline: more than 0");
  if (options.hang_time < duration{0} || options.hang_time > std::chrono::years(1))
    return reject("hang_time: 0 to one year");
  if (options.start_time < duration{0} || options.start_time > std::chrono::hours(1))
    return reject("start_time: 0 to one hour");
  if (options.start_time > duration{0} && !options.blocking && !options.isolated)
    return reject("start_time: only with blocking, since other workers start on a shared thread");
  const auto& objective = options.objective;
  if (objective.latency < duration{0}) return reject("objective.latency: not negative");
  if (!(objective.target > 0 && objective.target < 1)) {
    return reject("objective.target: between 0 and 1");
  }
  const auto& breaker = options.breaker;
  if (!is_fraction(breaker.failure_threshold) || !is_fraction(breaker.slow_threshold)) {
    return reject("breaker.failure_threshold and breaker.slow_threshold: 0 to 1");
  }
  if (breaker.calls == 0 || breaker.minimum_calls > breaker.calls || breaker.probes == 0 ||
      breaker.open_time <= duration{0} || breaker.slow_call < duration{0}) {
    return reject(
        "breaker: calls, probes and open_time are above 0, minimum_calls is at most calls");
  }
  const auto& retries = options.retries;
  if (retries.attempts == 0U || !is_fraction(retries.ratio) || !is_fraction(retries.hedge_ratio)) {
    return reject("retries: attempts is at least 1, ratio and hedge_ratio are 0 to 1");
  }
  if (options.restarts.period <= duration{0} || options.restarts.pause < duration{0}) {
    return reject("restarts: period is above 0, pause is not negative");
  }
  if (!options.version.value_or("").empty() && !is_version_name(*options.version)) {
    return {errc::bad_config, concat({"version: ", plain_name_rule})};
  }
  return check_policies(options);
}

bool frees_slots(const service_options& options) {
  return !options.concurrent && !options.blocking && !options.isolated &&
         options.batch.max_size == 1;
}

std::string objective_name(const std::string& path) {
  auto name = path;
  std::ranges::replace(name, '/', '.');  // names have no '.', so objectives differ
  return name;
}

supervised_child service_child(const tree_parts& parts, const service_definition& definition,
                               const service_connections& connections) {
  const auto& options = definition.options;
  const auto factory = std::make_shared<worker_factory>(definition, connections.started);
  connections.host->note_workers(connections.path, options);
  if (definition.is_bare) {
    auto worker = with_pauses(
        worker_child(parts, definition, connections, definition.name, factory), options);
    worker.publish = [slot = connections.router](const caf::actor& handle) { slot->set(handle); };
    return worker;
  }
  const supervisor_spec rules{.restart_strategy = strategy::one_for_one,
                              .max_restarts = options.restarts.max_restarts,
                              .period = options.restarts.period,
                              .shutdown_on = {}};
  supervisor_plan workers{rules, {}, {"router"}};
  const auto spawn_process = options.isolated && !parts.is_simulated
                                 ? process_workers(parts, definition, connections)
                                 : nullptr;
  // The pool keeps `make_child`, which needs neither the pool nor a further copy of the program's function.
  service_definition outline = definition;
  outline.make_worker = nullptr;
  service_connections of_workers = connections;
  of_workers.pool = nullptr;
  const auto make_child = [&parts, outline, of_workers, spawn_process](
                              const std::string& id, const std::shared_ptr<worker_factory>& maker) {
    return with_pauses(spawn_process ? leaf_child(parts, id, spawn_process)
                                     : worker_child(parts, outline, of_workers, id, maker),
                       outline.options);
  };
  for (std::uint32_t number = 1; number <= options.worker_count(); ++number)
    workers.children.push_back(make_child(worker_pool::worker_id(number), factory));
  supervisor_plan plan{root_rules(parts, strategy::rest_for_one), {}, {}};
  if (connections.policies.breaker || connections.policies.cache)
    plan.children.push_back(policy_branch(parts, options, connections));
  if (options.objective.latency > duration{0}) {
    plan.children.push_back(
        objective_child(parts, "objective", objective_of(connections.path, options.objective)));
  }
  plan.children.push_back(router_child(parts, definition, connections));
  plan.children.push_back(supervisor_child("workers", workers));
  if (connections.pool) {
    plan.children.back().spawn =
        connections.pool->adopt(std::move(workers), [make_child, factory](const std::string& id) {
          return make_child(id, std::make_shared<worker_factory>(factory.get()));
        });
  }
  if (!connections.keys.expired())
    plan.children.push_back(key_alarm_child(parts, connections.keys));
  return supervisor_child(definition.name, std::move(plan));
}

}  // namespace troupe::detail

#include "runtime/apps/discovery/discovery_module.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <chrono>

#include "actors/apps/explanation/decision_json.hpp"
#include "runtime/apps/discovery/added_result.hpp"
#include "runtime/apps/discovery/cluster_forwarding.hpp"
#include "runtime/apps/discovery/discovery_health.hpp"
#include "runtime/apps/discovery/discovery_routes.hpp"
#include "runtime/apps/discovery/explanation_step.hpp"
#include "runtime/apps/discovery/gateway_branch.hpp"
#include "runtime/apps/discovery/loaded_versions.hpp"
#include "runtime/apps/discovery/module_metrics.hpp"
#include "runtime/apps/discovery/name_trainer.hpp"
#include "runtime/apps/discovery/pending_answer.hpp"
#include "runtime/apps/discovery/result_findings.hpp"

namespace troupe::detail {

namespace {

std::shared_ptr<process_cache> make_process_cache(
    const options& settings, std::uint64_t model_version,
    std::shared_ptr<const std::atomic<std::uint64_t>> invalidations,
    std::shared_ptr<const thread_clock> clock) {
  const auto& cache = settings.cache;
  if (!cache.enabled || cache.near_bytes == 0) return nullptr;
  return std::make_shared<process_cache>(
      cache::result_cache::options{.capacity_bytes = cache.near_bytes,
                                   .time_to_live = cache.time_to_live},
      model_version, std::move(invalidations), [clock = std::move(clock)] { return clock->now(); });
}

discovery_parts parts_of(const module_context& node, const node_parts& parts) {
  const auto& settings = node.parts.settings;
  auto directory = std::make_shared<node_directory>(
      all_stages.size(), settings.cache.enabled ? settings.cache.shards : 0);
  discovery_parts out(node.parts);
  out.stages = parts.stages;
  out.model_version = parts.model_version;
  out.objective_met = std::make_shared<std::atomic<bool>>(true);
  out.overloaded = std::make_shared<std::atomic<bool>>(false);
  out.connect_store = parts.connect_store;
  out.load_changed = parts.load_changed;
  out.caller_cache = make_process_cache(settings, parts.model_version, directory->invalidations(),
                                        node.actors.clock());
  out.warm_from = parts.warm_from;
  out.directory = std::move(directory);
  return out;
}

}  // namespace

discovery_module::discovery_module(const module_context& node, const node_parts& parts)
    : members_(node.find_if_present<cluster_handle>()),
      clock_(node.actors.clock()),
      settings_(std::make_shared<const options>(node.parts.settings)),
      availability_(std::make_shared<stage_availability>(settings_->breaker.open_time)),
      model_note_(parts.model_note),
      starts_all_services_(parts.starts_all_services),
      learning_(node.find_if_present<learning_handle>()),
      parts_(parts_of(node, parts)),
      requests_({.lifecycle = node.actors.lifecycle(),
                 .directory = parts_.directory,
                 .cache = parts_.caller_cache,
                 .outcomes = outcome_metrics(parts_.node_metrics),
                 .log = parts_.log,
                 .boot = parts.boot,
                 .clock = clock_,
                 .traces = node.parts.traces,
                 .rules = rules_}),
      cache_(parts_.settings.cache, parts.warm_from != nullptr, node.actors, parts_.directory,
             parts_.log),
      breakers_(node.actors, parts_.directory, parts_.log) {
  if (parts_.stages) parts_.stages = rules_->extend(*parts_.stages);
  requests_.bypass_cache(make_rate_limiter(settings_->rate_limit) != nullptr);
  parts_.breaker_changed = [availability = availability_, clock = clock_,
                            notify = parts.breaker_changed](
                               stage_id stage, const resilience::circuit_breaker::change& change) {
    availability->changed(stage, change.to, clock->now());
    if (notify) notify(stage, change);
  };
  if (auto* rollouts = node.find_if_present<rollouts_handle>())
    gate_ = rollouts->gate("discovery", true);
  const auto loaded = std::make_shared<loaded_versions>();
  if (auto* registry = node.find_if_present<model_registry>()) {
    offer_models_ = [registry, node, parts, loaded] {
      return model_versions(*registry, node, parts, loaded);
    };
  }
  if (auto* retraining = node.find_if_present<retraining_handle>())
    retraining->add_trainer("classifier", name_trainer(parts.classifier));
  const auto explain = [loaded, clock = clock_,
                        configured = explanation::explanation_context{parts.classifier,
                                                                      parts.grammar}](
                           const addition_job& job, const addition_callback& done) {
    explanation::explanation_context context = configured;
    if (job.versions) loaded->apply(*job.versions, context);
    done(wire::addition{to_json(explain_in_time(job.request, context, *clock))});
  };
  serve_step(addition_kind::explanation, {explain});
  parts_.warmed = cache_.warming_reporter();
  define_module_metrics(
      *parts_.node_metrics,
      {.objective_met = [met = parts_.objective_met] { return met->load(); },
       .cached_answers = [cache = parts_.caller_cache] { return cache ? cache->repeats() : 0; }});
}

void discovery_module::discover(discovery_request request,
                                std::function<void(discovery_outcome)> done) {
  if (learning_ != nullptr && learning_->is_enabled()) {
    done = [report = reporter_for(learning_), input = request.input,
            masks = request.assess || request.summary,
            caller = std::move(done)](const discovery_outcome& outcome) {
      if (report && outcome) report_findings(*input, (*outcome)->found, masks, report);
      caller(outcome);
    };
  }
  if (!versions_ && request.version.empty()) {
    if (auto problem = attach_additions(request, nullptr, done))
      return requests_.reject(request, std::move(problem), done);
    return requests_.discover(std::move(request), std::move(done));
  }
  requests_.assign_ids(request);
  auto chosen = versions_ ? versions_->choose(request)
                          : error{errc::bad_input, "this node has no versions of models"};
  if (!chosen) return requests_.reject(request, chosen.error(), done);
  const std::shared_ptr<model_calls>& models = *chosen;
  if (auto problem = attach_additions(request, models, done))
    return requests_.reject(request, std::move(problem), done);
  models->apply_to(request);
  if (request.receipt) *request.receipt = {models->text(), request.id};
  auto finish = [models, input = request.input, done = std::move(done)](discovery_outcome outcome) {
    models->add(input, outcome);
    models->finish();
    done(std::move(outcome));
  };
  requests_.discover(std::move(request), std::move(finish));
}

error discovery_module::attach_additions(discovery_request& request,
                                         std::shared_ptr<const model_calls> models,
                                         std::function<void(discovery_outcome)>& done) {
  if (!wants_additions(request)) return {};
  auto attached = with_additions(
      request, {additions_, clock_, std::move(models), reporter_for(learning_)},
      [done, log = parts_.log](discovery_outcome outcome) {
        try {
          done(std::move(outcome));
        } catch (...) {
          log.error("callback_threw", {{"reason", text_of(std::current_exception())}});
        }
      });
  if (!attached) return attached.error();
  done = *std::move(attached);
  return {};
}

pending_answer discovery_module::discover(discovery_request request) {
  // The dispatcher has the same limit. Without it, the deadline of a huge budget would overflow.
  const auto budget = std::min<duration>(request.budget, std::chrono::hours(24));
  auto state = std::make_shared<pending_answer_state>(clock_->now() + budget);
  discover(std::move(request),
           [state](discovery_outcome outcome) { state->put(std::move(outcome)); });
  return pending_answer(std::move(state));
}

module_children discovery_module::children() {
  cache_.begin_warming(clock_->now());
  return discovery_children(parts_);
}

void discovery_module::add_services(group& services) {
  if (offer_models_) versions_ = std::exchange(offer_models_, {})();
  explanations_.open(services, starts_all_services_);
  assessments_.open(services, starts_all_services_);
  if (members_ != nullptr && parts_.settings.cluster.enabled())
    join(share_discovery(services, *members_, local_backend()));
}

void discovery_module::join(discovery_cluster others) {
  const std::lock_guard hold(settings_lock_);
  cluster_ = std::make_shared<const discovery_cluster>(std::move(others));
}

std::vector<http_route> discovery_module::routes() {
  auto backend = local_backend();
  backend.cluster = [this] {
    const std::lock_guard hold(settings_lock_);
    return cluster_;
  };
  std::vector<http_route> all = discovery_routes(std::move(backend));
  for (http_route& route : all) {
    if (gate_ && route.path.starts_with("/v1/discover")) route = gate_->guard(std::move(route));
  }
  return all;
}

discovery_backend discovery_module::local_backend() {
  const auto choose_models = [this](const discovery_request& request) {
    return versions_->choose(request);
  };
  discovery_backend backend{
      .settings = [this] { return current_settings(); },
      .discover = std::bind_front(&request_dispatcher::discover, &requests_),
      .count_rejection = [this] { requests_.count_rejection(); },
      .invalidate = std::bind_front(&node_cache::invalidate_and_wait, &cache_),
      .cache_page = [this](std::uint64_t from) { return cache_.page(from); },
      .clock = clock_,
      .discover_with_short_deadline =
          std::bind_front(&request_dispatcher::discover_with_short_deadline, &requests_),
      .memo = cache_.memo(),
      .additions = additions_,
      .learning = learning_};
  if (offer_models_ || versions_) backend.choose_models = choose_models;
  return backend;
}

std::shared_ptr<const options> discovery_module::current_settings() const {
  const std::lock_guard hold(settings_lock_);
  return settings_;
}

void discovery_module::reload(const options& settings) {
  if (settings.rate_limit != current_settings()->rate_limit) {
    const auto limiter = make_rate_limiter(settings.rate_limit);
    parts_.directory->set(new_rate_limits{limiter});
    requests_.bypass_cache(limiter != nullptr);
  }
  const std::lock_guard hold(settings_lock_);
  settings_ = std::make_shared<const options>(settings);
}

error discovery_module::check_readiness() const {
  const auto now = clock_->now();
  if (availability_->all_reject(now))
    return {errc::unavailable, "the breakers of all stages are open"};
  if (*parts_.overloaded) return {errc::overloaded, "the node is overloaded"};
  if (cache_.delays_readiness(now)) return {errc::unavailable, "the cache is being warmed"};
  return {};
}

std::vector<component_health> discovery_module::health_report() const {
  return evaluate_discovery({.deadlines_met = *parts_.objective_met,
                             .overloaded = *parts_.overloaded,
                             .all_stages_reject = availability_->all_reject(clock_->now()),
                             .warming_problem = cache_.warming_problem(clock_->now()),
                             .model_note = model_note_});
}

void discovery_module::close(time_point until) {
  requests_.drain(until);
  requests_.answer_open_requests();
}

}  // namespace troupe::detail

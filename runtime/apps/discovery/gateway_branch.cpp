#include "runtime/apps/discovery/gateway_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/apps/discovery/coordinator/coordinator_actor.hpp"
#include "runtime/apps/discovery/answer_cache.hpp"
#include "runtime/apps/discovery/routers.hpp"
#include "runtime/apps/discovery/shared_activity_board.hpp"

namespace troupe::detail {

namespace {

supervised_child coordinator_child(const discovery_parts& parts, std::uint32_t number,
                                   const std::shared_ptr<discovery::activity_board>& activity) {
  const auto id = "coordinator-" + std::to_string(number + 1);
  auto metrics = std::make_shared<discovery::discovery_metrics>(parts.node_metrics->registry(), id);
  discovery::coordinator_state::options rules;
  rules.run.fuse_below = parts.settings.compute.pool_cost;
  rules.waiting_limit = parts.settings.discovery.waiting_limit;
  rules.model_version = parts.model_version;
  rules.stale_while_revalidate = parts.settings.cache.stale_while_revalidate;
  rules.stale_if_error = parts.settings.cache.stale_if_error;
  const auto& admission = parts.settings.admission;
  rules.admission_options.limit.initial = rules.admission_options.limit.min = admission.least;
  rules.admission_options.limit.max = std::max(admission.least, admission.most);
  rules.admission_options.waiting = admission.waiting;
  rules.admission_options.target = admission.target;
  rules.admission_options.interval = admission.interval;
  rules.bulkhead_options.concurrent = parts.settings.bulkhead.concurrent;
  rules.bulkhead_options.waiting = parts.settings.bulkhead.waiting;
  rules.response_timeout = parts.settings.breaker.slow_call;
  rules.background_completion_time = parts.settings.cache.late_time;
  const auto shards = parts.settings.cache.enabled ? parts.settings.cache.shards : 0;
  auto child = leaf_child(
      parts, id,
      [metrics, rules, shards, activity](spawn_context& context) {
        discovery::coordinator_state::dependencies deps;
        deps.routes.shards.resize(shards);  // `node_directory` sends the handles
        deps.costs = context.heir.get<discovery::cost_model>();
        deps.metrics = metrics;
        deps.time = context.environment->time;
        deps.activity = activity;
        return spawn_worker<actor_base<discovery::coordinator_state>>(context, placement::pool,
                                                                      rules, deps);
      },
      placement::pool);
  child.publish = [directory = parts.directory, number](const caf::actor& handle) {
    directory->set_coordinator(number, caf::actor_cast<coordinator_actor>(handle));
  };
  return child;
}

/// The state that each incarnation of the ingress passes on to the next, so that a restart does not
/// reset the rate limits.
struct ingress_heir {
  explicit ingress_heir(const rate_limit_section& limits) : rates(make_rate_limiter(limits)) {}

  std::shared_ptr<resilience::rate_limiter> rates;
  std::shared_ptr<resilience::overload_gate> load =
      std::make_shared<resilience::overload_gate>(resilience::overload_gate::options{});
};

supervised_child coordinator_router_child(const discovery_parts& parts) {
  auto setup = make_router_setup(parts, "gateway");
  setup.rules.waiting_limit = parts.settings.discovery.waiting_limit;
  // Coordinators limit the requests that they work on themselves.
  setup.rules.pool_depth = parts.settings.discovery.waiting_limit;
  const auto& cache = parts.settings.cache;
  const bool has_answer_cache = cache.enabled && cache.near_bytes > 0;
  auto child = leaf_child(
      parts, "router",
      [setup, has_answer_cache,
       limits = cache::result_cache::options{.capacity_bytes = cache.near_bytes,
                                             .time_to_live = cache.time_to_live},
       version = parts.model_version,
       invalidations = parts.directory->invalidations()](spawn_context& context) {
        auto answers = has_answer_cache
                           ? context.heir.get<answer_cache>(limits, version, invalidations)
                           : nullptr;
        return caf::actor_cast<caf::actor>(routing::spawn_coordinator_router(
            context.system, for_incarnation(setup, context), std::move(answers)));
      });
  child.publish = [directory = parts.directory](const caf::actor& handle) {
    directory->set(caf::actor_cast<ingress_state::router_handle>(handle));
  };
  return child;
}

supervised_child ingress_child(const discovery_parts& parts) {
  const auto on_overload_change = [flag = parts.overloaded,
                                   notify = parts.load_changed](bool is_overloaded) {
    flag->store(is_overloaded);
    if (notify) notify(is_overloaded);
  };
  auto child = leaf_child(
      parts, "entrance",
      [on_overload_change, rates = parts.settings.rate_limit,
       outcomes = outcome_metrics(parts.node_metrics),
       caller_cache = parts.caller_cache](spawn_context& context) {
        auto heir = context.heir.get<ingress_heir>(rates);
        return spawn_worker<actor_base<ingress_state>>(
            context, placement::pool,
            ingress_state::dependencies{
                .router = caf::actor_cast<ingress_state::router_handle>(context.sibling("router")),
                .outcomes = outcomes,
                .rates = heir->rates,
                .load = heir->load,
                .on_overload_change = on_overload_change,
                .cache = caller_cache,
                .time = context.environment->time});
      });
  child.publish = [directory = parts.directory](const caf::actor& handle) {
    directory->set(caf::actor_cast<ingress_actor>(handle));
  };
  return child;
}

}  // namespace

std::shared_ptr<resilience::rate_limiter> make_rate_limiter(const rate_limit_section& section) {
  if (section.per_client == 0 && section.total == 0) return nullptr;
  constexpr std::uint32_t unlimited = 1'000'000'000;
  const auto rate = [](std::uint32_t per_second, std::uint32_t burst) {
    return resilience::token_rate{per_second > 0 ? per_second : unlimited, std::chrono::seconds(1),
                                  per_second > 0 ? burst : unlimited};
  };
  return std::make_shared<resilience::rate_limiter>(
      resilience::rate_limiter::options{rate(section.per_client, section.client_burst),
                                        rate(section.total, section.total_burst), section.clients});
}

supervised_child gateway_branch(const discovery_parts& parts) {
  supervisor_plan coordinators{leaf_rules(parts, strategy::one_for_one), {}, {"router"}};
  const auto activity =
      std::make_shared<shared_activity_board::table>(parts.settings.discovery.coordinators);
  for (std::uint32_t n = 0; n < parts.settings.discovery.coordinators; ++n) {
    const auto board = activity->size() > 1 ? std::make_shared<shared_activity_board>(activity, n)
                                            : std::make_shared<discovery::activity_board>();
    coordinators.children.push_back(coordinator_child(parts, n, board));
  }
  supervisor_plan plan{root_rules(parts, strategy::rest_for_one), {}, {}};
  plan.children.push_back(coordinator_router_child(parts));
  plan.children.push_back(supervisor_child("coordinators", std::move(coordinators)));
  plan.children.push_back(ingress_child(parts));
  return supervisor_child("gateway", std::move(plan));
}

}  // namespace troupe::detail

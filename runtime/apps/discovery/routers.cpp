#include "runtime/apps/discovery/routers.hpp"

#include <troupe/module/configured_children.hpp>
#include <troupe/module/router.hpp>

#include <utility>

namespace troupe::routing {

stage_response routing_traits<stage_job>::answer_of(const stage_job& job,
                                                    const detail::any_value& value) {
  stage_response out{*static_cast<const findings*>(value.get()), {}, job.content};
  // Without an error, the stages that need the missing result would wait for it.
  const auto error_unless = [](const auto& result, errc code) {
    return result ? error{} : error{code, "the response of an interceptor has no result for it"};
  };
  const auto error_of = [&](stage_id stage) {
    switch (stage) {
      case stage_id::statistics: return error_unless(out.found.stats, errc::statistics_failed);
      case stage_id::grammar: return error_unless(out.found.grammar, errc::grammar_failed);
      case stage_id::parser: return error_unless(out.found.parse, errc::parser_failed);
      case stage_id::classifier: return error_unless(out.found.protocol, errc::classifier_failed);
      case stage_id::validator: break;
    }
    return error_unless(out.found.validity, errc::validator_failed);
  };
  for (const auto stage : job.stages)
    out.runs.push_back({.stage = stage, .error = error_of(stage), .is_measured = false});
  return out;
}

stage_router spawn_stage_router(caf::actor_system& system, router_setup deps) {
  return spawn_router<stage_job, stage_response>(system, std::move(deps));
}

coordinator_router spawn_coordinator_router(caf::actor_system& system, router_setup deps,
                                            coordinator_router_cache_ptr cache) {
  return spawn_router<coordinator_job, discovery_result_ptr>(system, std::move(deps),
                                                             std::move(cache));
}

}  // namespace troupe::routing

namespace troupe::detail {

routing::router_setup make_router_setup(const module_parts& parts, const std::string& name) {
  const auto& compute = parts.settings.compute;
  const auto& retry = parts.settings.retry;
  routing::routing_options rules;
  rules.pool_cost = compute.pool_cost;
  rules.waiting_limit = compute.waiting_limit;
  rules.kills_limit = compute.kills_limit;
  rules.quarantine_time = compute.quarantine_time;
  rules.retries = {retry.share, retry.hedge_share, retry.reserve};
  rules.backoff = {retry.pause, retry.longest_pause, 0};
  return observed_router(parts, name, rules);
}

}  // namespace troupe::detail

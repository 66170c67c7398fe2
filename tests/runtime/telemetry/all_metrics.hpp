#pragma once

#include <troupe/cache/redis_io.hpp>
#include <troupe/validate.hpp>

#include "actors/apps/discovery/cache/cache_metrics.hpp"
#include "actors/apps/discovery/cache/store_metrics.hpp"
#include "actors/apps/discovery/cache/warm_metrics.hpp"
#include "actors/apps/discovery/coordinator/discovery_metrics.hpp"
#include "actors/apps/discovery/deadlines/sla_metrics.hpp"
#include "actors/apps/discovery/pipeline/worker/stage_metrics.hpp"
#include "actors/breaker/circuit_breaker_metrics.hpp"
#include "actors/sla/objective_metrics.hpp"
#include "runtime/apps/discovery/module_metrics.hpp"
#include "runtime/apps/discovery/outcome_metrics.hpp"
#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/http/http_metrics.hpp"
#include "runtime/interceptors/chain.hpp"
#include "runtime/interceptors/limits.hpp"
#include "runtime/interceptors/shared_tier.hpp"
#include "runtime/node/node_metrics.hpp"
#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/batch_metrics.hpp"
#include "runtime/service/calls/lost_messages.hpp"
#include "runtime/service/keys/key_branch.hpp"
#include "runtime/service/periodic_task_actor.hpp"
#include "runtime/service/policies/service_fallback.hpp"
#include "runtime/service/policies/service_metrics.hpp"
#include "runtime/store/store_module.hpp"
#include "runtime/telemetry/log_metrics.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::telemetry {

/// Defines every metric of the product, as a running node does. If you add a metrics class, add it
/// here too: tests compare these metrics with docs/reference/metrics.md and check them with promtool.
/// The series of a cluster's members exist for as long as the result.
[[nodiscard]] inline std::shared_ptr<void> define_all(metrics& metrics) {
  define_process_metrics(metrics, "0.0.0");
  auto log = *log_service::open({.level = "off"});
  define_log_metrics(metrics, log);
  http::http_metrics http(metrics);
  http.define({.path = "/v1/discover", .name = "discover", .description = "", .handler = {}});
  const detail::outcome_metrics outcomes({&metrics, [](auto*) {}});
  detail::define_node_metrics(metrics,
                              {.ready = [] { return true; },
                               .supervision = [] { return supervision::supervision_report{}; }});
  detail::define_watchdog_metrics(metrics, std::make_shared<detail::watchdog>(logger()));
  detail::define_module_metrics(metrics, {.objective_met = [] { return true; },
                                          .cached_answers = [] { return std::uint64_t{0}; }});
  const detail::service_metrics service("services/pricing", {}, metrics);
  const detail::batch_metrics batches("services/pricing", metrics);
  const interceptor_context pricing{{.name = "services/pricing"}, {&metrics, [](auto*) {}}, {}};
  static_cast<void>(
      interceptors::make_chain(pricing, interceptors::limits_of({.admission = {.enabled = true}})));
  static_cast<void>(validate::rules<int>().concurrency(1).counting().make(
      {{.name = "services/pricing", .request_type = &typeid(int)}, pricing.metrics, {}}));
  const interceptors::response_cache responses(
      {.context = pricing, .rules = {}, .codecs = {}, .now = {}});
  const interceptors::shared_tier redis(*cache::make_redis_io({}), {},
                                        pricing);  // It is never started.
  const detail::fallback_path fallback(pricing, {}, nullptr, nullptr);
  detail::add_key_gauges(metrics, "services/carts", nullptr);
  detail::lost_message_count(metrics, "services/carts", "overloaded").Increment();
  detail::task_failures(metrics, "services/cleaning").Increment();
  detail::define_router_metrics(metrics, "grammar",
                                std::make_shared<const routing::router_metrics>());
  cache::cache_metrics(metrics.registry()).update({}, 0);
  cache::store_metrics(metrics.registry()).hit();
  cache::warm_metrics(metrics.registry()).warmed({});
  resilience::circuit_breaker_metrics(metrics.registry(), "grammar").show(breaker_state::closed);
  deadlines::sla_metrics(metrics.registry()).update({});
  sla::objective_metrics(metrics.registry(), "answered_in_time").update({});
  discovery::discovery_metrics(metrics.registry(), "coordinator-1").flush(0);
  worker::stage_metrics(metrics.registry()).record_run(stage_id::grammar, {}, errc::none);
  store::define_store_metrics(metrics, durable_store(store_section()));
  cluster::show_pending_work(metrics, "carts", {});
  cluster::show_losses(metrics, [] { return 0.0; });
  cluster::certificate_expiry(metrics).Set(0);
  auto members = std::make_shared<cluster::cluster_metrics>(
      std::shared_ptr<telemetry::metrics>(&metrics, [](auto*) {}));
  members->update({.members = {{.name = "beta"}}}, {});
  return members;
}

}  // namespace troupe::telemetry

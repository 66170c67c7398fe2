#include "runtime/service/applicable_options.hpp"

#include <troupe/group.hpp>
#include <troupe/ids.hpp>
#include <troupe/options.hpp>
#include <troupe/service_options.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/interceptors/limits.hpp"
#include "runtime/service/keys/key_setup.hpp"
#include "runtime/service/process/process_service.hpp"
#include "runtime/service/service_assembly.hpp"

namespace troupe::detail {
namespace {

struct option_rule {
  bool is_broken = false;
  // With spaces between them. If the configuration has one of them, the rule does not count.
  std::string_view switch_keys;
  std::string_view problem;
};
using option_rules = std::vector<option_rule>;

/// The options that tune a feature which is off.
option_rules rules_of_features(const service_options& options) {
  const service_options usual;
  const bool has_stale = options.fallback.stale > duration{0};
  const bool has_cache = options.cache.time_to_live > duration{0};
  const bool tunes_cache = options.cache.max_entries != usual.cache.max_entries ||
                           options.cache.max_bytes != usual.cache.max_bytes || options.cache.shared;
  const service_rate_limit& rates = options.rate_limit;
  return {{options.objective.latency == duration{0} &&
               options.objective.target != usual.objective.target,
           "objective.latency", "objective.target: it needs objective.latency"},
          {options.breaker.slow_call == duration{0} &&
               options.breaker.slow_threshold != usual.breaker.slow_threshold,
           "breaker.slow_call", "breaker.slow_threshold: it needs breaker.slow_call"},
          {rates.per_caller == 0 &&
               (rates.caller_burst > 0 || rates.max_callers != usual.rate_limit.max_callers),
           "rate_limit.per_caller",
           "rate_limit: caller_burst and max_callers need rate_limit.per_caller"},
          {rates.total == 0 && rates.total_burst > 0, "rate_limit.total",
           "rate_limit.total_burst: it needs rate_limit.total"},
          {!options.admission.enabled && options.admission != usual.admission, "admission.enabled",
           "admission: its options need admission.enabled"},
          {options.bulkhead.concurrent == 0 && options.bulkhead.waiting > 0, "bulkhead.concurrent",
           "bulkhead.waiting: it needs bulkhead.concurrent"},
          {!has_cache && options.cache.tier != usual.cache.tier, "cache.time_to_live",
           "cache.tier: it needs cache.time_to_live"},
          {!has_cache && !has_stale && tunes_cache, "cache.time_to_live fallback.stale",
           "cache: max_entries, max_bytes and shared need cache.time_to_live or fallback.stale"},
          {!has_stale && !options.fallback.service &&
               options.fallback.reserve != usual.fallback.reserve,
           "fallback.service fallback.stale",
           "fallback.reserve: it needs fallback.stale or fallback.service"},
          {options.batch.max_size == 1 && options.batch.max_wait != usual.batch.max_wait,
           "batch.max_size", "batch.max_wait: it needs a batch.max_size above 1"}};
}

/// The options that need workers of a certain kind.
option_rules rules_of_workers(const service_definition& definition, bool has_concurrent_key) {
  const service_options& options = definition.options;
  const bool is_concurrent = options.concurrent > 1U;
  const bool hedges = options.retries.hedge_ratio > 0;
  return {
      {is_concurrent && options.blocking, has_concurrent_key ? "" : "blocking",
       "concurrent: a blocking worker gets one request at a time; set workers instead"},
      {is_concurrent && options.batch.max_size > 1, has_concurrent_key ? "" : "batch.max_size",
       "concurrent: a worker gets one batch at a time; set workers or batch.max_size instead"},
      {options.thread != worker_thread::own && !options.blocking, "blocking",
       "thread: only with blocking, since other workers share the threads of the node"},
      {options.isolation != service_isolation() && !is_isolated(definition), "isolated",
       "isolation: only with isolated, since other workers have no process of their own"},
      {hedges && !options.blocking, "",
       "retries.hedge_ratio: only with blocking, since no other worker gets a hedge"},
      {hedges && options.max_attempts() == 1, "",
       "retries.hedge_ratio: a hedge runs a request twice, so it needs `idempotent` and more than "
       "one attempt (see docs/upgrading.md)"}};
}

option_rules rules_of_singleton(const service_options& options) {
  return {{options.breaker != service_breaker{.enabled = false}, "",
           "breaker: a singleton has none, since it moves to another node if it keeps failing"},
          {options.retries.hedge_ratio > 0, "",
           "retries.hedge_ratio: a singleton has no second worker"},
          {options.start_time > duration{0}, "",
           "start_time: a singleton is made when its node gets the lease, and has a minute for it"},
          {options.quality.has_value(), "", "quality: a singleton has no versions"}};
}

/// Only the configuration can give options to a `bare_worker`.
bool needs_router(const service_options& options) {
  return options.workers > 1U || options.objective.latency > duration{0} ||
         options.max_attempts() > 1 || options.cache.time_to_live > duration{0} ||
         options.fallback.stale > duration{0} || options.fallback.service || options.isolated ||
         options.breaker != service_breaker() || !interceptors::limits_of(options).empty();
}

option_rules rules_of_kind(const service_definition& definition) {
  const service_options& options = definition.options;
  if (definition.is_bare) {
    return {{needs_router(options), "",
             "it is a pipeline or a part of the node, and has a single worker without limits or "
             "retries; give these options to the services of its stages"}};
  }
  if (definition.keys) {
    return {{!definition.keys->saves() && (options.idempotent || options.max_attempts() > 1), "",
             "idempotent and retries.attempts: an entity without `save` has no earlier state on "
             "which its handler could run again"}};
  }
  const bool is_singleton = definition.unoffered_codecs.request.type != nullptr;
  return is_singleton ? rules_of_singleton(options) : option_rules();
}

bool denies_idempotence(const std::string& service, const std::vector<service_setting>& settings) {
  bool is_denied = false;
  for (const service_setting& setting : settings) {
    if (setting.service == service && setting.key == "idempotent")
      is_denied = equal_ignoring_case(setting.value, "false");
  }
  return is_denied;
}

}  // namespace

void require_applicable_options(const service_definition& definition,
                                const std::vector<service_setting>& settings) {
  if (definition.options.retries.attempts > 1U && denies_idempotence(definition.name, settings)) {
    throw bad_option(definition,
                     "idempotent: it is false, but more than one attempt would repeat a request "
                     "that has run; set retries.attempts to 1");
  }
  if (definition.inherits_options) return;
  const auto has_key = [&](std::string_view keys) {
    return std::ranges::any_of(settings, [&](const service_setting& setting) {
      return setting.service == definition.name &&
             concat({" ", keys, " "}).contains(concat({" ", setting.key, " "}));
    });
  };
  for (const option_rules& rules :
       {rules_of_kind(definition), rules_of_workers(definition, has_key("concurrent")),
        rules_of_features(definition.options)}) {
    for (const option_rule& rule : rules) {
      if (rule.is_broken && !has_key(rule.switch_keys)) throw bad_option(definition, rule.problem);
    }
  }
}

}  // namespace troupe::detail

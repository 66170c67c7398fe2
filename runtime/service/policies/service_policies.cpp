#include "runtime/service/policies/service_policies.hpp"

#include <troupe/support/text.hpp>

#include <stdexcept>
#include <utility>

#include "runtime/interceptors/call_table.hpp"
#include "runtime/interceptors/limits.hpp"
#include "runtime/routing/batch_costs.hpp"
#include "runtime/service/calls/batch_metrics.hpp"

namespace troupe::detail {

namespace {

using interceptors::call_table;
using interceptors::response_cache;

// The number is the version of the keys and the values in Redis.
constexpr std::string_view redis_prefix = "troupe:service:1:";

bool keeps_responses(const service_options& options) {
  return options.cache.time_to_live > duration{0} || options.fallback.stale > duration{0};
}

interceptor_definition definition_of(const char* name, int position,
                                     std::shared_ptr<interceptor> code) {
  return {name, position, [code = std::move(code)](const interceptor_context&) { return code; }};
}

call_target target_of(const std::string& path, const service_definition& definition) {
  const service_codecs& types =
      definition.codecs.request.type != nullptr ? definition.codecs : definition.unoffered_codecs;
  if (types.request.type == nullptr) return {.name = path};
  return {.name = path, .request_type = types.request.type, .response_type = types.response.type};
}

// The first connection is made at once, so that `add` throws its errors. A simulation has none.
store_io_factory with_first_connection(store_io_factory connect) {
  const auto first = std::make_shared<std::unique_ptr<store_io>>(connect ? connect() : nullptr);
  if (!*first) return {};
  return [first, connect = std::move(connect)] { return *first ? std::move(*first) : connect(); };
}

// An interceptor behind the cache sees the attributes as well, and its response is kept like that of a worker.
bool may_depend_on_caller(const service_definition& definition, const tree_parts& parts) {
  const auto is_behind_cache = [](const interceptor_definition& each) {
    return each.position >= interceptor_position::cache;
  };
  return definition.may_know_caller ||
         std::ranges::any_of(definition.options.interceptors, is_behind_cache) ||
         std::ranges::any_of(parts.interceptors->definitions, is_behind_cache);
}

std::shared_ptr<response_cache> make_cache(const interceptor_context& context,
                                           const service_definition& definition,
                                           const std::shared_ptr<service_host>& host) {
  const auto problem = [&](const char* text) {
    return std::invalid_argument(
        concat({"options of the service '", definition.name, "': ", text}));
  };
  if (definition.codecs.request.type == nullptr) {
    throw problem("a keyed service or a singleton can have no cache and no fallback.stale");
  }
  if (definition.codecs.request.key_bytes == nullptr) {
    throw problem(
        "cache and fallback.stale must recognise equal requests: define `std::string "
        "cache_key(const Request&)` beside the type of the request");
  }
  if (!definition.codecs.response.is_copyable) {
    throw problem("cache and fallback.stale need responses that can be copied");
  }
  const service_options& options = definition.options;
  const tree_parts& parts = host->parts();
  store_io_factory connect;
  if (options.cache.tier != cache_tier::memory && options.cache.time_to_live > duration{0}) {
    if (definition.codecs.response.encode == nullptr) {
      throw problem(
          "cache.tier: Redis needs responses that are Protobuf messages, or have "
          "to_proto and from_proto");
    }
    if (!parts.interceptors->connect_cache) {
      throw problem(
          "cache.tier: Redis needs troupe::redis_module() of <troupe/redis.hpp> among the "
          "modules of the node, and the library troupe::redis");
    }
    connect = std::bind_front(
        parts.interceptors->connect_cache,
        concat({redis_prefix, context.target.name, options.version.value_or("").empty() ? "" : "@",
                options.version.value_or(""), ":"}));
  }
  service_cache rules = options.cache;
  rules.shared = rules.shared || !may_depend_on_caller(definition, parts);
  return std::make_shared<response_cache>(
      response_cache::dependencies{.context = context,
                                   .rules = rules,
                                   .stale_for = options.fallback.stale,
                                   .codecs = definition.codecs,
                                   .now = [host] { return host->now(); },
                                   .connect = with_first_connection(std::move(connect)),
                                   .connection_timeout = parts.settings.cache.redis_timeout});
}

error check_batch(const service_options& options) {
  const auto reject = [](const char* reason) { return error{errc::bad_config, reason}; };
  const auto [max_size, max_wait] = options.batch;
  if (max_size == 0 || max_size > routing::max_batch_size || max_wait < duration{0} ||
      max_wait > std::chrono::minutes(1)) {
    return reject("batch: max_size is 1 to 1024, max_wait is 0 to one minute");
  }
  if (max_size == 1) return {};
  if (options.retries.hedge_ratio > 0) return reject("batch: not with retries.hedge_ratio");
  if (max_size > options.waiting_limit)
    return reject(
        "batch.max_size: at most waiting_limit, since a batch is made of waiting requests");
  return {};
}

}  // namespace

error check_policies(const service_options& options) {
  const auto reject = [](const char* reason) { return error{errc::bad_config, reason}; };
  const auto is_time = [](duration time) {
    return time >= duration{0} && time <= std::chrono::days(365);
  };
  const service_rate_limit& rates = options.rate_limit;
  if (std::max({rates.per_caller, rates.caller_burst, rates.total, rates.total_burst}) >
          1'000'000'000 ||
      rates.max_callers == 0) {
    return reject("rate_limit: rates and bursts are at most 1000000000, max_callers is at least 1");
  }
  const service_admission& admission = options.admission;
  if (admission.min_running == 0 || admission.min_running > admission.max_running ||
      admission.max_running > 1'000'000) {
    return reject("admission: min_running is 1 to max_running, and that at most 1000000");
  }
  if (admission.target <= duration{0} || admission.target > admission.interval ||
      admission.interval > std::chrono::hours(1)) {
    return reject("admission: target is above 0 and at most interval, and that at most 1h");
  }
  if (std::max(admission.waiting, options.bulkhead.waiting) > call_table::max_held ||
      options.bulkhead.concurrent > 1'000'000) {
    return reject(
        "admission.waiting and bulkhead.waiting: at most 10000; bulkhead.concurrent: 1000000");
  }
  if (!is_time(options.cache.time_to_live) || options.cache.max_entries == 0 ||
      options.cache.max_bytes == 0) {
    return reject(
        "cache: time_to_live is 0 to 365 days, max_entries is at least 1, and so is max_bytes");
  }
  if (!is_time(options.fallback.stale) || !is_time(options.fallback.reserve)) {
    return reject("fallback: stale and reserve are 0 to 365 days");
  }
  return check_batch(options);
}

service_policies make_policies(const std::string& path, const std::string& branch,
                               const service_definition& definition,
                               const std::shared_ptr<service_host>& host,
                               std::shared_ptr<service_client> other) {
  namespace position = interceptor_position;
  const service_options& options = definition.options;
  if (definition.is_bare) return {};
  const tree_parts& parts = host->parts();
  const interceptor_context context{target_of(path, definition), parts.node_metrics, parts.log};
  service_policies out;
  if (options.batch.max_size > 1) {
    if (!definition.takes_batches) {
      throw std::invalid_argument(
          concat({"options of the service '", definition.name,
                  "': batch: the handler must take a troupe::request_batch<Request>, and the "
                  "service can be neither keyed nor a singleton"}));
    }
    out.batch = options.batch;
    out.batch_counts = std::make_shared<batch_metrics>(path, *parts.readable_metrics);
  }
  if (keeps_responses(options)) out.cache = make_cache(context, definition, host);
  if (out.cache) parts.caches->add(out.cache);
  if (options.breaker.enabled) {
    const bool may_have_keys = definition.unoffered_codecs.request.type != nullptr;
    out.breaker =
        std::make_shared<breaker_gate>(branch, options, *parts.node_metrics, may_have_keys);
  }
  out.metrics = std::make_shared<service_metrics>(
      path, options.objective.latency, *parts.readable_metrics, [host] { return host->now(); });
  std::vector<interceptor_definition> own = interceptors::limits_of(options);
  own.push_back(definition_of("metrics", position::metrics, out.metrics));
  own.push_back(definition_of("cache", position::cache, out.cache));
  own.push_back(definition_of("breaker", position::breaker, out.breaker));
  own.insert(own.end(), options.interceptors.begin(), options.interceptors.end());
  out.chain = interceptors::chain_for(parts, context.target, own);
  const std::size_t never_holding = out.breaker ? 2 : 1;  // metrics and breaker
  if (out.chain->links.size() > never_holding) out.max_held = call_table::max_held;
  const bool serves_stale = options.fallback.stale > duration{0};
  if (serves_stale || other) {
    out.fallback = std::make_shared<fallback_path>(
        context, options.fallback.reserve, serves_stale ? out.cache : nullptr, std::move(other));
  }
  return out;
}

}  // namespace troupe::detail

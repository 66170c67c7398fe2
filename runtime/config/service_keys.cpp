#include "runtime/config/service_keys.hpp"

#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>
#include <vector>

#include "runtime/config/removed_keys.hpp"

namespace troupe {
namespace {

using measure = config_key::measure;

constexpr double ms = 1e6;  // nanoseconds
constexpr double hour = 3600e9;
constexpr double year = 365 * 24 * hour;
constexpr double mebibyte = 1024 * 1024;

template <class Value>
option_slot slot_at(Value& member) {
  return &member;
}
// The member counts as set from now on.
option_slot slot_at(std::optional<std::uint32_t>& member) { return &member.emplace(); }

template <auto Member>
option_slot slot_of(service_options& o) {
  return slot_at(o.*Member);
}
template <auto Part, auto Member>
option_slot slot_in(service_options& o) {
  return slot_at((o.*Part).*Member);
}

service_key key(std::string_view name, option_slot (*slot)(service_options&), measure unit,
                double minimum, double maximum, std::string_view meaning) {
  return {{.name = name,
           .slot = nullptr,
           .unit = unit,
           .minimum = minimum,
           .maximum = maximum,
           .choices = {},
           .meaning = meaning},
          slot};
}

service_key flag(std::string_view name, option_slot (*slot)(service_options&),
                 std::string_view meaning) {
  auto out = key(name, slot, measure::none, 0, 1, meaning);
  out.rule.choices = {"true", "false"};
  return out;
}

service_key text(std::string_view name, std::vector<std::string_view> choices,
                 void (*store)(const std::string&, service_options&), std::string_view meaning) {
  auto out = key(name, nullptr, measure::none, 0, 0, meaning);
  out.rule.choices = std::move(choices);
  out.store = store;
  return out;
}

// In the order of `cache_tier`.
constexpr std::array<std::string_view, 3> tier_names{"memory", "redis", "hybrid"};

void set_tier(const std::string& name, service_options& into) {
  into.cache.tier =
      static_cast<cache_tier>(std::ranges::find(tier_names, name) - tier_names.begin());
}

void set_fallback(const std::string& name, service_options& into) {
  into.fallback.service = name.empty() ? std::nullopt : std::optional(name);
}

void set_public_versions(const std::string& list, service_options& into) {
  into.public_versions.clear();
  for (const auto entry : std::views::split(list, ',')) {
    const std::string_view version = trimmed(std::string_view(entry));
    if (!version.empty()) into.public_versions.emplace_back(version);
  }
}

// A key whose text is converted has no slot of its own.
option_slot slot_for(const service_key& known, service_options& into, std::string& unconverted) {
  return known.slot != nullptr ? known.slot(into) : option_slot(&unconverted);
}

std::vector<service_key> make_keys() {
  using o = service_options;
  constexpr auto count = measure::none;
  constexpr auto time = measure::time;
  return {
      key("workers", slot_of<&o::workers>, count, 1, 10'000, "workers that share the requests"),
      key("min_workers", slot_of<&o::min_workers>, count, 1, 10'000,
          "with max_workers, the lowest number of workers; by default `workers`"),
      key("max_workers", slot_of<&o::max_workers>, count, 1, 10'000,
          "the number of workers follows the load, up to this"),
      flag("blocking", slot_of<&o::blocking>, "each worker has a thread of its own"),
      key("concurrent", slot_of<&o::concurrent>, count, 1, 1e6,
          "unanswered requests of one worker"),
      key("waiting_limit", slot_of<&o::waiting_limit>, count, 0, 1e9,
          "requests that wait for a worker"),
      key("deadline", slot_of<&o::deadline>, time, 1, hour, "for requests that name none"),
      key("hang_time", slot_of<&o::hang_time>, time, 0, year,
          "a blocking worker is replaced this long after its deadline; 0: never"),
      key("start_time", slot_of<&o::start_time>, time, 0, hour,
          "for the constructors of blocking workers, while the node is not ready; 0: 10s"),
      key("objective.latency", slot_in<&o::objective, &service_objective::latency>, time, 0, hour,
          "promised response time; 0: there is no objective"),
      key("objective.target", slot_in<&o::objective, &service_objective::target>, count, 0.01,
          0.99999, "fraction of the requests that get a response in this time"),
      flag("breaker.enabled", slot_in<&o::breaker, &service_breaker::enabled>,
           "a failing service rejects requests at once"),
      key("breaker.failure_threshold", slot_in<&o::breaker, &service_breaker::failure_threshold>,
          count, 0.01, 1, "fraction of failed requests that opens the breaker"),
      key("breaker.slow_threshold", slot_in<&o::breaker, &service_breaker::slow_threshold>, count,
          0.01, 1, "fraction of slow responses that opens the breaker"),
      key("breaker.calls", slot_in<&o::breaker, &service_breaker::calls>, count, 1, 10'000,
          "requests that the fractions are taken of"),
      key("breaker.minimum_calls", slot_in<&o::breaker, &service_breaker::minimum_calls>, count, 1,
          10'000, "requests before the fractions count"),
      key("breaker.probes", slot_in<&o::breaker, &service_breaker::probes>, count, 1, 1000,
          "trial requests of an open breaker"),
      key("breaker.slow_call", slot_in<&o::breaker, &service_breaker::slow_call>, time, 0, hour,
          "longer responses count as slow; 0: none does"),
      key("breaker.open_time", slot_in<&o::breaker, &service_breaker::open_time>, time, ms, hour,
          "time before the open breaker allows trial requests"),
      flag("idempotent", slot_of<&o::idempotent>,
           "a request that may have run is repeated after a crash or the loss of a node"),
      key("retries.attempts", slot_in<&o::retries, &service_retries::attempts>, count, 1, 16,
          "a request that crashed this many workers fails; above 1 it means idempotent"),
      key("retries.ratio", slot_in<&o::retries, &service_retries::ratio>, count, 0, 1,
          "further attempts as a fraction of the requests"),
      key("retries.reserve", slot_in<&o::retries, &service_retries::reserve>, count, 0, 1e6,
          "further attempts in 10 s that are always allowed"),
      key("retries.hedge_ratio", slot_in<&o::retries, &service_retries::hedge_ratio>, count, 0, 1,
          "slow requests that a second worker gets, too"),
      key("restarts.max_restarts", slot_in<&o::restarts, &service_restarts::max_restarts>, count, 0,
          1e6, "restarts of workers in one period before the whole service restarts"),
      key("restarts.period", slot_in<&o::restarts, &service_restarts::period>, time, ms, hour,
          "the period of max_restarts"),
      key("restarts.pause", slot_in<&o::restarts, &service_restarts::pause>, time, 0, hour,
          "pause before a worker is restarted"),
      key("rate_limit.per_caller", slot_in<&o::rate_limit, &service_rate_limit::per_caller>, count,
          0, 1e9, "calls per second of one caller; 0: no limit"),
      key("rate_limit.caller_burst", slot_in<&o::rate_limit, &service_rate_limit::caller_burst>,
          count, 0, 1e9, "its calls at once after a pause; 0: those of one second"),
      key("rate_limit.total", slot_in<&o::rate_limit, &service_rate_limit::total>, count, 0, 1e9,
          "calls per second of all callers; 0: no limit"),
      key("rate_limit.total_burst", slot_in<&o::rate_limit, &service_rate_limit::total_burst>,
          count, 0, 1e9, "their calls at once after a pause; 0: those of one second"),
      key("rate_limit.max_callers", slot_in<&o::rate_limit, &service_rate_limit::max_callers>,
          count, 1, 1e7, "callers that are remembered"),
      flag("admission.enabled", slot_in<&o::admission, &service_admission::enabled>,
           "calls that cannot be served in time are rejected, by priority"),
      key("admission.min_running", slot_in<&o::admission, &service_admission::min_running>, count,
          1, 1e6, "lower bound of the adaptive limit of running calls"),
      key("admission.max_running", slot_in<&o::admission, &service_admission::max_running>, count,
          1, 1e6, "its upper bound"),
      key("admission.waiting", slot_in<&o::admission, &service_admission::waiting>, count, 0,
          10'000, "calls that wait for admission"),
      key("admission.target", slot_in<&o::admission, &service_admission::target>, time, 1, hour,
          "longest wait during overload"),
      key("admission.interval", slot_in<&o::admission, &service_admission::interval>, time, 1, hour,
          "longest wait otherwise"),
      key("bulkhead.concurrent", slot_in<&o::bulkhead, &service_bulkhead::concurrent>, count, 0,
          1e6, "in-flight calls at the workers; 0: no bulkhead"),
      key("bulkhead.waiting", slot_in<&o::bulkhead, &service_bulkhead::waiting>, count, 0, 10'000,
          "calls that wait for one of them to end"),
      key("cache.time_to_live", slot_in<&o::cache, &service_cache::time_to_live>, time, 0, year,
          "how long a response answers equal requests; 0: no cache"),
      key("cache.max_entries", slot_in<&o::cache, &service_cache::max_entries>, count, 1, 1e9,
          "responses in memory"),
      key("cache.max_bytes", slot_in<&o::cache, &service_cache::max_bytes>, measure::bytes, 1,
          1024 * 1024 * mebibyte, "their encoded size"),
      flag("cache.shared", slot_in<&o::cache, &service_cache::shared>,
           "no response depends on the caller or the routing key, so each serves all callers"),
      text("cache.tier", {tier_names.begin(), tier_names.end()}, set_tier,
           "where responses are kept"),
      key("fallback.stale", slot_in<&o::fallback, &service_fallback::stale>, time, 0, year,
          "an error is replaced by an equal request's response, until this long after its time to "
          "live"),
      key("fallback.reserve", slot_in<&o::fallback, &service_fallback::reserve>, time, 0, hour,
          "time before the deadline that is left for a fallback"),
      text("fallback.service", {}, set_fallback,
           "a service of the same group that is called after an error; empty: none"),
      text("public_versions", {}, set_public_versions,
           "versions that anybody may pin even while they get no traffic, with commas"),
      flag("isolated", slot_of<&o::isolated>, "each worker runs in a child process"),
      key("isolation.max_memory_bytes",
          slot_in<&o::isolation, &service_isolation::max_memory_bytes>, measure::bytes, 0,
          1024 * 1024 * mebibyte, "resident memory of one process; 0: no limit"),
      key("isolation.max_run_time", slot_in<&o::isolation, &service_isolation::max_run_time>, time,
          0, year,
          "a process that works longer on one request or batch is killed; 0: by hang_time"),
      key("isolation.spares", slot_in<&o::isolation, &service_isolation::spares>, count, 0, 1000,
          "processes that have started and wait for a worker to end"),
      key("isolation.max_message_bytes",
          slot_in<&o::isolation, &service_isolation::max_message_bytes>, measure::bytes, 1024,
          1024 * mebibyte, "one request or response"),
      key("batch.max_size", slot_in<&o::batch, &service_batch::max_size>, count, 1, 1024,
          "requests that a handler gets at once; 1: no batches"),
      key("batch.max_wait", slot_in<&o::batch, &service_batch::max_wait>, time, 0, 60'000 * ms,
          "longest time for which a free worker waits for more requests"),
  };
}

}  // namespace

std::span<const service_key> service_keys() {
  static const auto keys = make_keys();
  return keys;
}

std::optional<std::string> apply_setting(const service_setting& setting, service_options& into) {
  const auto keys = service_keys();
  const auto found = std::ranges::find(keys, std::string_view(setting.key),
                                       [](const service_key& known) { return known.rule.name; });
  if (found != keys.end()) {
    std::string value;
    service_options changed = into;
    if (const auto problem = assign(found->rule, setting.value, slot_for(*found, changed, value)))
      return in_quotes(setting.value) + " is not allowed: " + *problem;
    if (found->store != nullptr) found->store(value, changed);
    into = std::move(changed);
    return std::nullopt;
  }
  if (auto step = upgrade_step_of(concat({services_section, ".<name>.", setting.key}))) return step;
  std::vector<std::string_view> names;
  for (const auto& known : keys) names.push_back(known.rule.name);
  const auto suggestion = did_you_mean(setting.key, names);
  return suggestion ? "a service has no such key; did you mean " + *suggestion + "?"
                    : "a service has no such key; there are: " + join(names, ", ");
}

std::string services_page() {
  std::string text =
      "\n## services\n\nOptions of the services that an embedding program adds "
      "([services.md](../guides/services.md)). `<name>` is the name of\nthe service. The program's "
      "own value "
      "is the default. A reload changes the first three keys.\n\n| key | allowed | meaning "
      "|\n|---|---|---|\n";
  service_options scratch;
  std::string other;
  for (const service_key& known : service_keys()) {
    const config_key& rule = known.rule;
    text += concat({"| `services.<name>.", rule.name, "` | ",
                    allowed_values(rule, slot_for(known, scratch, other)), " | ", rule.meaning,
                    " |\n"});
  }
  return text;
}

}  // namespace troupe

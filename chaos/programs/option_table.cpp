#include "chaos/programs/option_table.hpp"

namespace troupe::chaos::programs {
namespace {

struct drawn_option {
  const char* name;
  void (*set)(all_options&, double);
  std::vector<double> values;  // Times are in milliseconds.
};

struct option_group {
  std::set<service_kind> kinds;  // empty means all
  std::vector<drawn_option> options;
};

template <class Value>
void assign_option(Value& option, double value) {
  if constexpr (std::is_same_v<Value, duration>) {
    option = std::chrono::milliseconds(static_cast<std::int64_t>(value));
  } else if constexpr (requires { option.emplace(); }) {
    assign_option(option.emplace(), value);
  } else {
    option = static_cast<Value>(value);
  }
}

// clang-format off
#define DRAWN(path, ...) \
  drawn_option{#path, [](all_options& all, double value) { assign_option(all.path, value); }, {__VA_ARGS__}}

const std::vector<option_group>& option_groups() {
  using enum service_kind;
  static const std::vector<option_group> groups{
      {{}, {DRAWN(service.concurrent, 32, 256)}},
      {{}, {DRAWN(service.waiting_limit, 100, 1000)}},
      {{}, {DRAWN(service.deadline, 500, 60'000), DRAWN(service.hang_time, 1000, 30'000)}},
      {{}, {DRAWN(service.objective.latency, 1000), DRAWN(service.objective.target, 0.9, 0.99)}},
      {{}, {DRAWN(service.breaker.enabled, 0)}},
      {{}, {DRAWN(service.breaker.failure_threshold, 0.6, 0.9), DRAWN(service.breaker.calls, 50, 200),
            DRAWN(service.breaker.minimum_calls, 20, 50)}},
      {{}, {DRAWN(service.breaker.open_time, 200, 3000), DRAWN(service.breaker.probes, 1, 10)}},
      {{}, {DRAWN(service.breaker.slow_call, 800), DRAWN(service.breaker.slow_threshold, 0.5, 0.9)}},
      {{}, {DRAWN(service.retries.attempts, 1, 3), DRAWN(service.retries.ratio, 0.05, 0.5),
            DRAWN(service.retries.reserve, 0, 100)}},
      {{}, {DRAWN(service.restarts.max_restarts, 500, 5000), DRAWN(service.restarts.period, 1000, 5000),
            DRAWN(service.idempotent, 0, 1)}},
      {{}, {DRAWN(service.rate_limit.per_caller, 150, 500), DRAWN(service.rate_limit.caller_burst, 0, 200),
            DRAWN(service.rate_limit.max_callers, 10, 1000)}},
      {{}, {DRAWN(service.rate_limit.total, 300, 1000), DRAWN(service.rate_limit.total_burst, 0, 500)}},
      {{}, {DRAWN(service.admission.enabled, 1), DRAWN(service.admission.min_running, 32, 64),
            DRAWN(service.admission.max_running, 64, 500), DRAWN(service.admission.waiting, 100, 2000),
            DRAWN(service.admission.target, 50, 100), DRAWN(service.admission.interval, 200, 500)}},
      {{}, {DRAWN(service.bulkhead.concurrent, 48, 128), DRAWN(service.bulkhead.waiting, 0, 1000)}},
      {{plain, coroutine, blocking, isolated, batched, remote},
           {DRAWN(service.cache.time_to_live, 100, 10'000), DRAWN(service.cache.max_entries, 10, 1000),
            DRAWN(service.fallback.stale, 0, 10'000), DRAWN(service.fallback.reserve, 1, 50)}},
      {{plain, coroutine, blocking, isolated, batched, streaming, remote},
           {DRAWN(service.min_workers, 1), DRAWN(service.max_workers, 4, 8)}},
      {{plain, coroutine, blocking, isolated, batched, streaming, keyed, stored, remote},
           {DRAWN(service.workers, 2, 4)}},
      {{blocking}, {DRAWN(service.workers, 2), DRAWN(service.retries.hedge_ratio, 0.05, 0.5)}},
      {{blocking}, {DRAWN(service.thread, 1), DRAWN(service.start_time, 0, 5000)}},
      {{isolated}, {DRAWN(service.isolation.max_memory_bytes, 0, 1e9), DRAWN(service.isolation.max_run_time, 0, 500),
                    DRAWN(service.isolation.spares, 0, 2), DRAWN(service.isolation.max_message_bytes, 1e6)}},
      {{batched}, {DRAWN(service.batch.max_size, 2, 64), DRAWN(service.batch.max_wait, 0, 10)}},
      {{keyed, stored}, {DRAWN(keys.idle_time, 500, 5000)}},
      {{stored}, {DRAWN(keys.max_keys, 200, 1000)}},
      {{stored}, {DRAWN(keys.max_outbox, 64, 1000)}},
      {{}, {DRAWN(calls.hedge_after, 20, 200), DRAWN(calls.hedges_as_retries, 0, 1)}},
      {{}, {DRAWN(calls.priority, 0, 2)}},
      {{}, {DRAWN(topic.max_buffered, 200, 1000), DRAWN(topic.max_outbox, 128, 1024)}},
      {{}, {DRAWN(subscription.on_each_node, 0, 1), DRAWN(subscription.max_buffered, 200, 1000),
            DRAWN(subscription.concurrent, 1, 16), DRAWN(subscription.deadline, 2000, 30'000)}},
      {{}, {DRAWN(pipeline.ordered, 1)}},
      {{}, {DRAWN(pipeline.max_items, 16, 256), DRAWN(pipeline.max_outputs, 4, 64),
            DRAWN(pipeline.max_parked, 0, 100), DRAWN(pipeline.idempotency_keys, 0, 1)}},
      {{}, {DRAWN(stage.concurrent, 4, 32), DRAWN(stage.deadline, 20'000), DRAWN(stage.adapts, 0, 1)}},
      {{}, {DRAWN(stage.retries.attempts, 0, 100), DRAWN(stage.retries.pause, 5, 100),
            DRAWN(stage.retries.max_pause, 1000, 5000)}}};
  return groups;
}

// No trouble lasts as long as `give_up_after`.
const std::vector<option_group>& later_groups() {
  using enum service_kind;
  static const std::vector<option_group> groups{
      {{}, {DRAWN(service.concurrent, 64)}},
      {{stored}, {DRAWN(keys.max_backlog, 10'000), DRAWN(keys.max_sends_in_row, 8, 1000)}},
      {{keyed, stored}, {DRAWN(keys.give_up_after, 300'000)}},
      {{}, {DRAWN(topic.max_backlog, 20'000), DRAWN(topic.max_sends_in_row, 8, 1000),
            DRAWN(topic.give_up_after, 300'000)}},
      {{}, {DRAWN(stage.retries.give_up_after, 300'000)}}};
  return groups;
}

const std::vector<option_group>& actor_groups() {
  using enum service_kind;
  static const std::vector<option_group> groups{
      {{}, {DRAWN(service.workers, 1)}},
      {{plain}, {DRAWN(service.waiting_limit, 20)}},
      {{local, keyed, stored}, {DRAWN(service.workers, 2, 4)}},
      {{local, keyed, stored}, {DRAWN(keys.idle_time, 500, 5000)}},
      {{local}, {DRAWN(keys.max_keys, 4, 30)}},
      {{local, keyed}, {DRAWN(keys.max_messages, 20, 100)}}};
  return groups;
}

const std::vector<option_group>& commit_groups() {
  static const std::vector<option_group> groups{
      {{service_kind::stored}, {DRAWN(keys.pipelined_commits, 1)}}};
  return groups;
}

#undef DRAWN
// clang-format on

void draw_group(const std::vector<option_group>& groups, service_plan& plan, rng& random) {
  const option_group& group = groups.at(random.below(groups.size()));
  if (!group.kinds.empty() && !group.kinds.contains(plan.kind))
    return draw_group(groups, plan, random);
  for (const drawn_option& option : group.options)
    plan.options[option.name] = option.values.at(random.below(option.values.size()));
}

void apply_groups(const std::vector<option_group>& groups, const service_plan& plan,
                  all_options& all) {
  for (const option_group& group : groups) {
    for (const drawn_option& option : group.options) {
      if (plan.options.contains(option.name)) option.set(all, plan.options.at(option.name));
    }
  }
}

// Groups are drawn one by one, so some of their options do not apply to the service that they make together.
void drop_inapplicable(service_kind kind, service_options& options) {
  const service_options usual;
  const bool is_singleton = kind == service_kind::singleton;
  if (is_singleton || options.blocking || options.batch.max_size > 1) options.concurrent.reset();
  if (is_singleton) options.breaker = usual.breaker;
  if (options.max_attempts() == 1) options.retries.hedge_ratio = 0;
  if (options.fallback.stale == duration{0}) options.fallback.reserve = usual.fallback.reserve;
}

}  // namespace

void draw_options(service_plan& plan, rng& random) { draw_group(option_groups(), plan, random); }

void draw_later_options(service_plan& plan, rng& random) {
  draw_group(later_groups(), plan, random);
}

void draw_actor_options(service_plan& plan, rng& random) {
  draw_group(actor_groups(), plan, random);
}

void draw_commit_options(service_plan& plan, rng& random) {
  if (plan.kind == service_kind::stored) draw_group(commit_groups(), plan, random);
}

std::uint32_t attempts_of(const service_plan& plan) {
  const service_options options = options_of(plan).service;
  const bool saves = has_keys(plan.kind);
  return saves ? options.retries.attempts.value_or(2) : options.max_attempts();
}

all_options options_of(const service_plan& plan) {
  all_options all;
  all.service.blocking = plan.kind == service_kind::blocking;
  all.service.isolated = plan.kind == service_kind::isolated;
  all.service.batch.max_size = plan.kind == service_kind::batched ? 16 : 1;
  all.keys.recovery = plan.kind == service_kind::stored ? key_recovery::store : key_recovery::empty;
  all.keys.max_timers = 100'000;
  apply_groups(option_groups(), plan, all);
  apply_groups(later_groups(), plan, all);
  apply_groups(actor_groups(), plan, all);
  apply_groups(commit_groups(), plan, all);
  drop_inapplicable(plan.kind, all.service);
  return all;
}

}  // namespace troupe::chaos::programs

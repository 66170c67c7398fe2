#include "runtime/service/keys/key_setup.hpp"

#include <troupe/actors.hpp>

#include "runtime/telemetry/control_group.hpp"

namespace troupe::detail {

service_definition define_keys(const std::string& name, const service_codecs& codecs,
                               key_setup keys) {
  const keyed_options& options = keys.options;
  if (options.max_keys == 0) throw std::invalid_argument("max_keys: at least 1");
  if (options.max_messages.value_or(2) < 2) throw std::invalid_argument("max_messages: at least 2");
  if (options.max_waiting_bytes < 1024)
    throw std::invalid_argument("max_waiting_bytes: at least 1024");
  if (options.max_sends_in_row == 0U) throw std::invalid_argument("max_sends_in_row: at least 1");
  if (options.give_up_after && *options.give_up_after <= duration{0})
    throw std::invalid_argument("give_up_after: it must be above 0");
  if (options.max_timers == 0)
    throw std::invalid_argument("max_timers: at least 1; leave it out, since timers always work");
  if (options.max_outbox == 0U)
    throw std::invalid_argument(
        "max_outbox: at least 1; leave it out, since each stored key has an outbox");
  if (options.max_outbox && !keys.stores())
    throw std::invalid_argument("max_outbox: it needs recovery = store");
  if (options.max_remembered_bytes == 0U)
    throw std::invalid_argument("max_remembered_bytes: at least 1");
  if (options.pipelined_commits.value_or(false) && !keys.stores())
    throw std::invalid_argument("pipelined_commits: it needs recovery = store");
  keys.codecs = codecs;
  const auto setup = std::make_shared<const key_setup>(std::move(keys));
  return {.name = name,
          .options = setup->options.service,
          .make_worker = [setup](worker_context&) { return make_key_runner(setup->runners); },
          .work_id = [](const any_value&) { return std::uint64_t{0}; },
          .unoffered_codecs = codecs,
          .keys = setup};
}

service_definition define_local_keys(const std::string& name, const keyed_options& options,
                                     const service_codecs& codecs, keyed_factory make,
                                     suspension_test suspends, bool saves,
                                     const keyed_class& worker) {
  if (options.recovery == key_recovery::store)
    throw std::invalid_argument("recovery = store: it needs `add_keyed` of a cluster");
  const failure_policy policy = worker.on_failure.value_or(failure_policy());
  if (policy.period <= duration{0} || policy.pause < duration{0} || policy.max_pause < policy.pause)
    throw std::invalid_argument("on_failure: it needs period > 0, and 0 <= pause <= max_pause");
  return define_keys(name, codecs,
                     {.options = options,
                      .runners = {.make = std::move(make),
                                  .max_timers = options.max_timers,
                                  .saves = saves,
                                  .worker = worker},
                      .suspends = suspends,
                      .uses_all_threads = true});
}

void fit_options_to_keys(service_definition& definition, std::uint32_t scheduler_threads) {
  if (!definition.keys) return;
  const key_setup& keys = *definition.keys;
  service_options& options = definition.options;
  if (keys.uses_all_threads && !options.workers)
    options.workers = scheduler_threads == 0 ? telemetry::usable_cores() : scheduler_threads;
  if (keys.saves()) {  // A further attempt begins with the state before the request.
    options.retries.attempts = options.retries.attempts.value_or(2);
    return;
  }
  if (keys.worker().takes_over && options.fallback.service)
    throw std::invalid_argument("fallback.service: it needs the message that a handler takes over");
  // There is no earlier state on which a handler could run again, so even items get one attempt.
  options.retries.attempts = options.retries.attempts.value_or(1);
}

}  // namespace troupe::detail

#include "runtime/apps/discovery/request_dispatcher.hpp"

#include <troupe/call_attributes.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>
#include <troupe/trace_span.hpp>

#include <algorithm>
#include <new>
#include <string>
#include <utility>

namespace troupe::detail {

namespace {

constexpr auto ingress_close_timeout = std::chrono::seconds(1);  // to answer all open requests

template <class Call>
class scope_exit {
 public:
  explicit scope_exit(Call call) : call_(std::move(call)) {}
  scope_exit(const scope_exit&) = delete;
  scope_exit& operator=(const scope_exit&) = delete;
  ~scope_exit() { call_(); }

 private:
  Call call_;
};

// True while this thread delivers a cached answer. If the callback sends another request, the
// actors answer it, because a chain of cached answers would overflow the stack.
thread_local bool delivering_cached_answer = false;

// If there is no memory to cache the answer, the caller still gets it.
void keep(process_cache& cache, const coordinator_job& job, const discovery_result_ptr& result,
          const logger& log) {
  try {
    cache.keep(job, result);
  } catch (const std::bad_alloc&) {
    log.warn("answer_not_cached", {{"reason", "no memory"}});
  }
}

// The callback belongs to the embedding program. If it throws, that must not end the actor that
// delivers the answer.
void invoke_callback(const request_dispatcher::callback& done, discovery_outcome outcome,
                     const logger& log, const log_context& context) {
  try {
    done(std::move(outcome));
  } catch (...) {
    log.error("callback_threw", {{"reason", text_of(std::current_exception())}}, context);
  }
}

error check(const discovery_request& request) {
  if (!request.input) return {errc::bad_input, "a request without traffic"};
  if (request.budget <= duration{0}) {
    return {errc::deadline_exceeded, "the request's budget is zero or negative"};
  }
  if (request.caller.size() > max_caller_bytes ||
      request.routing_key.size() > max_routing_key_bytes) {
    return {errc::too_large, "a caller has at most 256 bytes, and a routing key at most 512"};
  }
  return troupe::check(*request.input);
}

// The spans of the stages do not show those that were never called, such as one whose breaker is open.
void describe(const discovery_outcome& outcome, trace_span& span) {
  if (!outcome) {
    const errc code = outcome.error().code;
    if (code == errc::overloaded || code == errc::rate_limited) span.event("troupe.rejected");
    return span.fail(code);
  }
  const discovery_result& result = **outcome;
  span.set("troupe.cache.hit", result.from_cache);
  if (result.from_cache) return;
  span.set("troupe.discovery.mode", to_string(result.mode));
  if (result.fallback_used != fallback::none)
    span.set("troupe.discovery.fallback", to_string(result.fallback_used));
  for (const stage_report& stage : result.stages) {
    if (stage.wanted && stage.state != stage_report::outcome::done)
      span.event(concat({"troupe.stage.", to_string(stage.stage), ".", to_string(stage.state)}));
  }
}

void end_with_response(trace_span span, request_dispatcher::callback& done) {
  if (!span.is_recorded()) return;
  done = [open = std::make_shared<trace_span>(std::move(span)),
          caller = std::move(done)](discovery_outcome outcome) {
    describe(outcome, *open);
    open->end();
    caller(std::move(outcome));
  };
}

}  // namespace

struct request_dispatcher::rejection_counter {
  void count() const {
    outcomes.count_failed(1);
    if (const auto actors = directory.lock()) actors->count_miss();
  }

  outcome_metrics outcomes;
  std::weak_ptr<const node_directory> directory;
};

request_dispatcher::request_dispatcher(dependencies deps)
    : deps_(std::move(deps)),
      ids_(deps_.boot),
      rejections_(
          std::make_shared<rejection_counter>(rejection_counter{deps_.outcomes, deps_.directory})) {
}

void request_dispatcher::count_rejection() const {
  rejections_->count();
  if (const auto permit = deps_.lifecycle.enter())
    caf::anon_send(deps_.directory->ingress(), rejected_atom::value);
}

void request_dispatcher::reject(const discovery_request& request, error reason,
                                const callback& done) const {
  invoke_callback(done, std::move(reason), deps_.log, {request.id, request.trace});
}

void request_dispatcher::discover(discovery_request request, callback done) {
  dispatch(std::move(request), std::move(done), false);
}

void request_dispatcher::discover_with_short_deadline(discovery_request request, callback done) {
  dispatch(std::move(request), std::move(done), true);
}

void request_dispatcher::dispatch(discovery_request request, callback done,
                                  bool has_short_deadline) {
  const auto accepted = deps_.clock->now();
  ids_.assign(request.id, request.trace);
  end_with_response(start_span(deps_.traces, "discovery", request.trace), done);
  const log_context context{request.id, request.trace};
  auto answer = accept(request, accepted, done, has_short_deadline);
  if (!answer) return;
  const auto code = *answer ? errc::none : answer->error().code;
  if (code == errc::deadline_exceeded && has_short_deadline) {
    deps_.outcomes.count_short_deadline();
  } else if (code == errc::unavailable || code == errc::deadline_exceeded) {
    rejections_->count();
  }
  const bool was_delivering = std::exchange(delivering_cached_answer, true);
  const scope_exit reset_on_exit([&] { delivering_cached_answer = was_delivering; });
  invoke_callback(done, *std::move(answer), deps_.log, context);
}

// Returns the answer if it is known immediately. `nullopt` means that the request was sent to the
// ingress, together with `done`.
std::optional<discovery_outcome> request_dispatcher::accept(discovery_request& request,
                                                            time_point accepted, callback& done,
                                                            bool has_short_deadline) {
  const auto permit = deps_.lifecycle.enter();
  if (!permit) return permit.error();
  if (auto error = check(request)) return error;
  if (deps_.rules) deps_.rules->add_fingerprint(request);
  const auto input = hash_of(*request.input);
  const auto deadline = accepted + std::min<duration>(request.budget, std::chrono::hours(24));
  coordinator_job job{
      .request = std::move(request), .input = input, .accepted = accepted, .deadline = deadline};
  if (auto cached = find_cached(job)) return *std::move(cached);
  submit(std::move(job), std::move(done), has_short_deadline);
  return std::nullopt;
}

std::optional<discovery_result_ptr> request_dispatcher::find_cached(const coordinator_job& job) {
  if (!deps_.cache || bypasses_cache_ || delivering_cached_answer) return std::nullopt;
  auto cached = deps_.cache->find(job);
  if (cached && deps_.cache->count_repeat()) {
    caf::anon_send(deps_.directory->ingress(), repeated_atom::value);
  }
  return cached;
}

void request_dispatcher::submit(coordinator_job job, callback done, bool has_short_deadline) {
  const auto key = open_->new_key();
  const bool keeps_answer = deps_.cache && !bypasses_cache_ && job.request.use_cache;
  auto caller =
      std::make_shared<completion>([open = open_, key, rejections = rejections_, log = deps_.log,
                                    context = log_context{job.request.id, job.request.trace},
                                    cache = keeps_answer ? deps_.cache : nullptr,
                                    kept_job = keeps_answer ? job : coordinator_job{},
                                    done = std::move(done)](discovery_outcome outcome) {
        const scope_exit remove_on_exit([&] { open->remove(key); });
        if (cache && outcome) keep(*cache, kept_job, *outcome, log);
        if (!outcome) {
          if (outcome.error().text == completion::lost) rejections->count();
          log.debug("request_failed",
                    {{"code", std::string(to_string(outcome.error().code))},
                     {"reason", outcome.error().text}},
                    context);
        }
        invoke_callback(done, std::move(outcome), log, context);
      });
  open_->add(key, caller);
  caf::anon_send(deps_.directory->ingress(),
                 ingress_request{std::move(job), caller, has_short_deadline});
}

bool request_dispatcher::wait_for_answers(time_point until) {
  return open_->wait_for_none(
      deps_.clock->prepare_wait([this] { return open_->size() == 0; }, until));
}

void request_dispatcher::drain(time_point until) {
  if (!wait_for_answers(until)) {
    deps_.log.warn("drain_time_over", {{"open_requests", std::to_string(open_->size())}});
  }
}

void request_dispatcher::answer_open_requests() {
  if (const auto ingress = deps_.directory->ingress()) caf::anon_send(ingress, close_atom::value);
  if (wait_for_answers(deps_.clock->now() + ingress_close_timeout)) return;
  deps_.log.error("ingress_did_not_close", {{"open_requests", std::to_string(open_->size())}});
  open_->answer_all({errc::stopping, "the node is stopping"});
}

}  // namespace troupe::detail

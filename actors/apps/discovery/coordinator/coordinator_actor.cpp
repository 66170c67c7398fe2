#include "actors/apps/discovery/coordinator/coordinator_actor.hpp"

#include <algorithm>
#include <exception>

#include "actors/apps/discovery/coordinator/cached_answer.hpp"
#include "actors/apps/discovery/coordinator/fallback.hpp"

namespace troupe::discovery {

namespace {

// While requests wait for admission, the queue is checked this often.
constexpr duration queue_period = std::chrono::milliseconds(1);
// If a tick is delayed by more than this, the coordinator itself was held up, and missing responses
// do not count against the stages.
constexpr duration max_tick_delay = std::chrono::milliseconds(10);
constexpr duration flush_period = std::chrono::milliseconds(100);

bool matches(const discovery_result_ptr& result, const coordinator_job& job) {
  return result && result->input == job.input && result->mode == job.request.mode;
}

}  // namespace

coordinator_state::coordinator_state(handle::pointer self, const options& settings,
                                     dependencies deps)
    : self_(self),
      settings_(settings),
      costs_(std::move(deps.costs)),
      metrics_(std::move(deps.metrics)),
      clock_(self, std::move(deps.time)),
      cache_(self,
             {.model_version = settings.model_version,
              .stale_while_revalidate = settings.stale_while_revalidate,
              .stale_if_error = settings.stale_if_error},
             std::move(deps.routes.shards)),
      stages_(self, clock_,
              {.bulkhead_options = settings.bulkhead_options,
               .response_timeout = settings.response_timeout},
              std::move(deps.routes.stages), costs_, std::move(deps.activity),
              [this](request_key key, const stage_caller::run_change& change) {
                return update_run(key, change);
              }),
      admission_({.waiting_limit = settings.waiting_limit,
                  .admission_options = settings.admission_options}) {}

coordinator_state::~coordinator_state() { metrics_->flush(0); }

// Runs `work` for a request. If it throws, the request gets a crash error that names it as the
// cause before the exception ends this actor. The router needs this to know which of the open
// requests it must not send a third time.
template <class Work>
void coordinator_state::attribute_crash_to(request_key key, Work work) {
  try {
    work();
  } catch (...) {
    // Work for one request can start work for another. Only the innermost one has thrown.
    if (!std::exchange(crash_attributed_, true) && open_.contains(key)) {
      const auto killer = open_.at(key).job().request.id;
      open_.answer(key, crash_error(std::current_exception(), killer, true));
    }
    throw;
  }
}

caf::result<discovery_result_ptr> coordinator_state::accept(const coordinator_job& job) {
  const auto now = clock_.now();
  if (!job.request.input) return make_error(errc::bad_input, "a request without traffic");
  const auto cache_key = cache_.key_of(job);
  const auto rejection =
      now >= job.deadline
          ? error{errc::deadline_exceeded, "the deadline had passed before the work began"}
          : admission_.check_limit(open_.size(), now);
  if (rejection) {
    if (job.background_completion) completion_.end();
    cache_.abandon(cache_key, job.cache_ticket);
    return make_error(rejection);
  }
  const auto deadline = answer_deadline(job.accepted, job.deadline);
  const bool use_cache = !job.is_background() && job.request.use_cache && cache_.serves(cache_key);
  auto promise = self_->make_response_promise<discovery_result_ptr>();
  // The last initializer moves the content of `job` away.
  const auto key =
      open_.add({.promise = promise,
                 .cache_key = cache_key,
                 .flight = {cache_, cache_key, job.cache_ticket},
                 .message = self_->current_mailbox_element()->move_content_to_message()},
                deadline);
  attribute_crash_to(key, [&] { use_cache ? look_up(key) : offer(key); });
  // If the request was answered at once, its metrics still have to be published.
  open_.empty() ? clock_.wake_by(now + flush_period, now) : arm(now);
  return promise;
}

void coordinator_state::look_up(request_key key) {
  const auto& request = open_.at(key);
  cache_.look_up(request.cache_key, request.job().request, *open_.deadline_of(key), clock_.now(),
                 [this, key, cache_key = request.cache_key](const cache_response& response) {
                   if (open_.contains(key)) return handle_lookup_response(key, response);
                   // The deadline came first, so this request cannot lead the flight any more.
                   cache_.abandon(cache_key, response.ticket);
                 });
}

void coordinator_state::handle_lookup_response(request_key key, const cache_response& response) {
  attribute_crash_to(key, [&] {
    if (response.error) return answer(key, response.error);
    auto& request = open_.at(key);
    const auto& job = request.job();
    const auto now = clock_.now();
    // An entry for another input or mode is treated as a miss.
    if (!matches(response.result, job)) {
      request.flight = {cache_, request.cache_key, response.ticket};
      if (matches(response.last_resort, job)) {
        request.last_resort = {response.last_resort, response.last_resort_age, now};
      }
      return offer(key);
    }
    if (response.ticket != 0) revalidate(job, response.ticket);
    answer(key, from_cache(*response.result, job.request, job.deadline - job.accepted,
                           now - job.accepted, response.age));
  });
}

// Admission only looks at the cost of the first stage. Its result is already a partial answer, so a
// request need not be rejected because the other stages do not fit.
void coordinator_state::offer(request_key key) {
  auto& request = open_.at(key);
  const auto& job = request.job();
  const auto& input = *job.request.input;
  const work_size size{input.messages.size(), input.bytes.size(), input.flows.size()};
  const auto now = clock_.now();
  auto [ticket, next] = admission_.offer(
      {.request = key,
       .priority = job.is_background() ? request_priority::background : job.request.priority,
       .deadline = job.deadline,
       .cost = costs_->predict(stage_id::statistics, job.request.mode, size)},
      now);
  request.phase = queued{ticket};
  apply(std::move(next));
  if (admission_.has_waiting()) arm(now);
}

void coordinator_state::apply(request_admission::orders next) {
  admission_orders_.add(std::move(next), [this](const request_admission::orders& current) {
    for (const auto& rejection : current.reject) reject(rejection.request, rejection.error);
    for (const auto key : current.start) attribute_crash_to(key, [&] { begin(key); });
  });
}

void coordinator_state::begin(request_key key) {
  auto& request = open_.at(key);
  const auto& job = request.job();
  if (!job.is_background()) metrics_->waited(clock_.now() - job.accepted);
  request.phase = running{std::get<queued>(request.phase).ticket,
                          std::make_unique<discovery_run>(job.request, job.input, job.accepted,
                                                          job.deadline, *costs_, settings_.run)};
  advance(key);
}

discovery_run* coordinator_state::find_run(request_key key) {
  if (!open_.contains(key)) return nullptr;
  const auto* phase = std::get_if<running>(&open_.at(key).phase);
  return phase == nullptr ? nullptr : phase->run.get();
}

bool coordinator_state::update_run(request_key key, const stage_caller::run_change& change) {
  auto* run = find_run(key);
  if (run == nullptr) return false;
  attribute_crash_to(key, [&] {
    change(*run);
    advance(key);
  });
  return true;
}

void coordinator_state::advance(request_key key) {
  auto* run = find_run(key);
  if (run == nullptr) return;
  // After a job was rejected, another stage may fit or the run may be finished: plan again.
  for (bool rejected = true; rejected;) {
    rejected = false;
    for (const auto& job : run->next(clock_.now(), stages_.isolated_stages(*run))) {
      if (const auto error = stages_.start(key, *run, job)) {
        run->failed(job, error);
        rejected = true;
      }
    }
  }
  if (run->finished()) return finish(key);
  stages_.set_stop_time(key, run->stop_time());
}

void coordinator_state::finish(request_key key) {
  auto& request = open_.at(key);
  const auto [ticket, run] = std::get<running>(std::exchange(request.phase, concluding{}));
  const auto now = clock_.now();
  stages_.end_calls(key);
  const auto& first_error = run->first_error();
  auto computed = run->conclude(now);
  const bool unanswerable = computed.found == findings{} && is_input_error(first_error.code);
  complete_in_background(request, computed);
  const auto& job = request.job();
  auto selected = select_answer(std::move(computed), first_error, request.earlier_answer(now),
                                job.request.fallbacks);
  const bool complete =
      selected && !(*selected)->partial && (*selected)->fallback_used == fallback::none;
  if (job.request.use_cache && (unanswerable || complete) && cache_.serves(request.cache_key)) {
    request.flight.finish();
    completion_.note_complete(request.cache_key);
    cache_.insert({.key = request.cache_key,
                   .result = complete ? *selected : nullptr,
                   .error = unanswerable ? first_error : error{},
                   .begun = job.accepted});
  }
  answer(key, std::move(selected));
  apply(admission_.finish(ticket, now));
}

// Answers a request for which nothing was computed: with an earlier answer if the caller accepts
// one, else with the error.
void coordinator_state::reject(request_key key, const error& error) {
  const auto& request = open_.at(key);
  answer(key, select_answer({}, error, request.earlier_answer(clock_.now()),
                            request.job().request.fallbacks));
}

// Ends a request whose deadline has come.
void coordinator_state::expire(request_key key, time_point now) {
  const auto& phase = open_.at(key).phase;
  if (std::holds_alternative<running>(phase)) {
    return attribute_crash_to(key, [&] { finish(key); });
  }
  if (const auto* waiting = std::get_if<queued>(&phase)) {
    apply(admission_.withdraw(waiting->ticket, now));
  }
  reject(key, {errc::deadline_exceeded, "no answer before the deadline"});
}

void coordinator_state::answer(request_key key, result<discovery_result_ptr> outcome) {
  const auto& job = open_.at(key).job();
  // Background work is not counted, because it is not a request of any caller.
  if (!job.is_background()) {
    metrics_->answered(outcome ? (*outcome)->elapsed : clock_.now() - job.accepted);
  }
  if (job.background_completion) completion_.end();
  if (outcome) {
    open_.answer(key, *std::move(outcome));
  } else {
    open_.answer(key, make_error(outcome.error()));
  }
}

discovery_result_ptr coordinator_state::open_request::earlier_answer(time_point now) const {
  const auto& [result, age, received] = last_resort;
  if (!result) return nullptr;
  return from_cache(*result, job().request, job().deadline - job().accepted, now - job().accepted,
                    age + (now - received));
}

// The caller gets the stale answer. This job computes a new one for the cache.
void coordinator_state::revalidate(coordinator_job job, std::uint64_t ticket) {
  const auto budget = job.deadline - job.accepted;
  job.accepted = clock_.now();
  job.deadline = job.accepted + budget;
  job.cache_ticket = ticket;
  caf::anon_send(self_, std::move(job));
}

// The caller gets the partial result. This job computes the complete one for the cache, if the
// coordinator has the capacity.
void coordinator_state::complete_in_background(const open_request& request,
                                               const discovery_result& computed) {
  const auto budget = settings_.background_completion_time;
  const bool possible = budget > duration{0} && request.job().request.use_cache &&
                        cache_.serves(request.cache_key) && admission_.has_spare_capacity();
  if (!possible || !completion_.begin(request.cache_key, computed)) return;
  auto job = request.job();
  job.accepted = clock_.now();
  job.deadline = job.accepted + budget;
  job.cache_ticket = 0;
  job.background_completion = true;
  job.request.fallbacks.fill(fallback::none);
  caf::anon_send(self_, std::move(job));
}

void coordinator_state::tick() {
  const auto now = clock_.now();
  if (clock_.rang(now) > max_tick_delay) stages_.note_pause(now);
  while (const auto key = open_.first_due(now)) expire(*key, now);
  apply(admission_.tick(now));
  stages_.tick(admission_.is_shedding(now), now);
  // Without open requests no timer is set, so everything that is left has to be reported now.
  if (now - last_flush_ >= flush_period || open_.empty()) {
    last_flush_ = now;
    stages_.flush(now);
    metrics_->flush(open_.size());
  }
  arm(now);
}

// Sets the timer for reports, deadlines and the admission queue. `stages_` sets it for the calls.
void coordinator_state::arm(time_point now) {
  if (open_.empty()) return;
  auto due = std::min(now + flush_period, *open_.next_due());
  if (admission_.has_waiting()) due = std::min(due, now + queue_period);
  clock_.wake_by(due, now);
}

void coordinator_state::list_held(held_resources& held) const {
  held.add("requests", open_.size());
  held.add("admitted requests", admission_.admitted());
  stages_.list_held(held);
}

coordinator_state::handle::behavior_type coordinator_state::make_behavior() {
  return {
      [this](const coordinator_job& job) { return accept(job); },
      [this](const stage_route& route) { stages_.set_router(route); },
      [this](const cache_route& route) { cache_.set_shard(route); },
      [this](const breaker_route& route) { stages_.set_breaker(route); },
      [this](const breaker_update& update) { stages_.update_breaker(update); },
      [this](tick_atom) { tick(); },
  };
}

}  // namespace troupe::discovery

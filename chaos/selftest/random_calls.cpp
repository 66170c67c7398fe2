// What runtime/include/troupe/{service,service_options,group,caf}.hpp promise to the callers of a service.

#include "chaos/selftest/random_calls.hpp"

#include <troupe/caf.hpp>

namespace troupe::chaos {

simulation_report random_calls_run::play() {
  try {
    for (const auto check :
         {&random_calls_run::check_outcomes, &random_calls_run::check_nested_calls,
          &random_calls_run::check_crashes, &random_calls_run::check_quarantine,
          &random_calls_run::check_restarts, &random_calls_run::check_deadlines,
          &random_calls_run::check_chains, &random_calls_run::check_hedges,
          &random_calls_run::check_actors, &random_calls_run::check_members,
          &random_calls_run::check_errors, &random_calls_run::check_foreign_exceptions,
          &random_calls_run::check_ids, &random_calls_run::check_work_ids,
          &random_calls_run::check_first_runs, &random_calls_run::check_overrides,
          &random_calls_run::check_rejected_members}) {
      (this->*check)();
    }
  } catch (const std::exception& problem) {
    world_.violate(problem.what());
  }
  kept_.clear();
  return world_.run(0s);
}

/// One failure opens this breaker, so the next request shows how it has classified an error.
void random_calls_run::check_outcomes() {
  const duration latency = random_.chance(0.7) ? 2ms : 0ms;
  const bool has_breaker = random_.chance(0.7);
  const auto target = add("outcomes", {.objective = {.latency = latency},
                                       .breaker = {.enabled = has_breaker,
                                                   .failure_threshold = 1,
                                                   .calls = 1,
                                                   .minimum_calls = 1,
                                                   .open_time = 50ms,
                                                   .probes = 1}});
  int good = 0, late = 0, failed = 0;
  for (const auto code :
       {errc::none, errc::bad_input, errc::internal, errc::too_large, errc::cancelled, errc::none,
        errc::rate_limited, errc::crashed, errc::overloaded, errc::stopping, errc::none}) {
    const duration cost = 2ms + 1ns * random_.below(2);
    expect(code_of_result(target.call(responding(code, cost), 1s)) == code,
           "a caller gets the error of the worker");
    const bool is_failure = code == errc::internal || code == errc::crashed;
    if (code == errc::none) ++(latency > 0ns && cost > latency ? late : good);
    if (is_failure || code == errc::overloaded) ++failed;
    if (is_failure && has_breaker) {
      const auto rejection = target.call(responding(), 1s);
      expect(!rejection && rejection.error().retry_after > 0ns,
             "an open breaker says when to try again");
      wait(rejection.error().retry_after);
      ++failed;
    }
    expect(code_of_result(target.call(responding(), 1s)) == errc::none,
           "only failures of the service open its breaker, and only for the time that it names");
    ++good;
    if (random_.chance(0.2)) {
      target.client()->count_rejection();
      ++failed;
    }
  }
  node_.remove("outcomes");
  expect(!target.call(responding(), 1s), "a service that was removed does not respond");
  compare_with_model(
      "the good, late and failed requests of a service", counts_of("outcomes"),
      concat({std::to_string(good), " ", std::to_string(late), " ", std::to_string(failed + 1)}));
}

void random_calls_run::check_nested_calls() {
  const auto inner = add("inner", {.direct = random_.chance(0.5)});
  const auto outer = add("outer", {.direct = random_.chance(0.5)});
  std::set<request_id> ids;
  std::set<trace_id> traces;
  const scripted_request request{[&](call_context& context, const reply<int>& respond) {
    const scripted_request nested{[&, context](call_context& own, const reply<int>& done) {
      ids.insert(own.id());
      traces.insert(own.trace());
      done(own.id() == context.id() && own.trace() == context.trace() &&
           own.deadline() == context.deadline());
    }};
    const bool is_guarded = code_of_result(inner.call(nested, context)) == errc::bad_input &&
                            throws<std::logic_error>([&] { node_.remove("inner"); });
    inner.call(nested, context, [=](const result<int>& response) {
      respond(is_guarded && response && *response == 1);
    });
  }};
  for (int round = 0; round < 2; ++round) {
    const auto response = outer.call(request, 10ms * random_.between(1, 9));
    expect(response && *response == 1,
           "a handler cannot block, and its calls have its ids and its deadline");
  }
  expect(ids.size() == 2 && traces.size() == 2, "each request has ids of its own");
}

/// Without a router, the client and the worker keep the limits themselves.
void random_calls_run::check_deadlines() {
  const auto limit = static_cast<std::uint32_t>(random_.between(3, 5));
  const auto target =
      add("deadlines", {.concurrent = limit - 1, .waiting_limit = 1, .direct = true});
  for (int round = 0; round < 2; ++round) {
    std::vector<std::pair<duration, response_ptr>> open;
    while (open.size() < limit) {
      const duration max_time = 5ms * random_.between(1, 9);
      open.emplace_back(max_time, send(target, keeping(), max_time));
    }
    const auto rejection = target.call(responding(), 1s);
    expect(code_of_result(rejection) == errc::overloaded && rejection.error().retry_after == 100ms,
           "a direct service rejects requests above its limit");
    wait(50ms);
    for (const auto& [max_time, response] : open) {
      expect(response->code == errc::deadline_exceeded && response->elapsed == max_time,
             "each request whose reply is kept ends at its own deadline");
    }
    kept_.clear();
  }
  send(target, responding(errc::none, 10ms));
  const auto too_late = send(target, crashing(), 10ms);
  const auto in_time = send(target, responding(), 10ms + 1ns);
  wait(20ms);
  expect(too_late->code == errc::deadline_exceeded && in_time->code == errc::none,
         "a worker executes a request exactly if its deadline has not come");
  expect(code_of_result(target.call(responding(errc::none, 1s), 1ms)) == errc::deadline_exceeded,
         "a caller does not wait for ever for a worker that is stuck");
  wait(1s);
}

/// Each callback sends the next request, first to a service that takes only one and then to none.
void random_calls_run::check_chains() {
  const auto target = add("chains", {.concurrent = 1, .waiting_limit = 0, .direct = true});
  for (const auto code : {errc::none, errc::unavailable, errc::unavailable}) {
    int left = 5;
    bool is_in_callback = false;
    std::function<void(result<int>)> next = [&](const result<int>& response) {
      if (std::exchange(is_in_callback, true) || code_of_result(response) != code) return;
      if (--left > 0) target.call(responding(), 1s, next);
      is_in_callback = false;
    };
    target.call(responding(), 1s, next);
    wait(0s);
    expect(left == 0, "a callback may send the next request, whose callback waits for its turn");
    if (code == errc::none) node_.remove("chains");
  }
}

void random_calls_run::check_hedges() {
  const bool blocks = random_.chance(0.7);
  const double ratio = random_.chance(0.7) ? 0.1 : 0;
  const auto target =
      add("hedges", {.workers = 2, .blocking = blocks, .retries = {.hedge_ratio = ratio}});
  for (int count = 0; count < 40; ++count)
    static_cast<void>(target.call(responding(errc::none, 2ms), 1s));
  int executions = 0;
  const auto response = send(target, {[&](call_context& context, const reply<int>& respond) {
                               context.simulated_cost(++executions == 1 ? 100ms : 2ms);
                               respond(7);
                             }});
  wait(200ms);
  expect(blocks && ratio > 0 ? executions == 2 && response->elapsed <= 5ms : executions == 1,
         "a slow request is hedged exactly if its workers block and its service allows that");
}

void random_calls_run::check_actors() {
  const auto remaining =
      node_.add_function("configured", [](const int& number, call_context& context) -> result<int> {
        if (number < 0) return error{errc::bad_input, "as planned"};
        return static_cast<int>(context.remaining() / 1ms);
      });
  const auto handle = caf::actor_cast<caf::actor>(actor_of(remaining));
  const auto response = call_actor<int>(node_, handle, 1s, 1);
  expect(response && *response == configured_deadline / 1ms,
         "the requests of actors have the deadline of the configuration");
  expect(code_of_result(call_actor<int>(node_, handle, 1s, -1)) == errc::bad_input &&
             !call_actor<int>(node_, handle, 1s, 1.5),
         "an actor gets the errors of a service");
  std::vector<caf::mailbox_element_ptr> unanswered;
  const auto deaf = puppet::make(actor_system_of(node_), [&](caf::mailbox_element_ptr message) {
    if (unanswered.empty()) unanswered.push_back(std::move(message));
  });
  const auto end = now() + 30ms;
  clock().call_at(end + 1ms, [] {});
  expect(code_of_result(call_actor<int>(node_, deaf, 30ms, 1)) == errc::deadline_exceeded &&
             now() <= end,
         "the call of an actor ends at its deadline");
  expect(code_of_result(call_actor<int>(node_, deaf, 1s, 1)) == errc::unavailable,
         "a request that is dropped ends at once");
}

void random_calls_run::check_members() {
  using invalid = std::invalid_argument;
  expect(throws<invalid>([&] { add("misconfigured", {}); }) &&
             throws<invalid>([&] { add("member", {.workers = 10'001}); }) &&
             throws<invalid>([&] { node_.every(0ns, "member", [] {}); }) &&
             throws<invalid>([&] { node_.add_group("member", {.period = 0ns}); }) &&
             throws<invalid>([&] { node_.remove("member"); }),
         "a group rejects what is not valid");
  const auto begin = now();
  expect(throws<std::runtime_error>([&] {
           add_actor(node_, "member", [](auto&) -> caf::actor { throw std::runtime_error("no"); });
         }) &&
             now() == begin,
         "an actor that cannot start is rejected at once");
  const auto runs = std::make_shared<std::vector<time_point>>();
  node_.every(10ms, "member", [this, runs] {
    runs->push_back(now());
    if (runs->size() == 2) node_.implementation()->environment().host->simulate_cost(35ms);
  });
  wait(200ms);
  expect(throws<invalid>([&] { node_.add_group("member"); }) &&
             throws<invalid>([&] { node_.every(1s, "member", [] {}); }) &&
             throws<invalid>([&] { add_actor(node_, "member", {}); }),
         "a name belongs to one member, whatever its kind");
  node_.remove("member");
  const auto is_hasty = [](time_point run, time_point next) { return next - run < 10ms; };
  expect(runs->size() > 10 && std::ranges::adjacent_find(*runs, is_hasty) == runs->end(),
         "a task does not make up for the runs that a slow one has delayed");
}

simulation_report play_random_calls(const simulation_options& options) {
  return random_calls_run(options).play();
}

}  // namespace troupe::chaos

// Values that must reach a caller or a worker unchanged: errors, ids, times and settings.

#include <troupe/caf.hpp>

#include "chaos/selftest/random_calls.hpp"

namespace troupe::chaos {

namespace {

bool is_error(const result<int>& response, const error& expected) {
  return !response && response.error() == expected;
}

bool is_caused_by_caller(errc code) {
  return code == errc::bad_input || code == errc::too_large || code == errc::cancelled ||
         code == errc::rate_limited || code == errc::stopping;
}

}  // namespace

void random_calls_run::check_errors() {
  const service_options options{.workers = 1,
                                .blocking = random_.chance(0.5),
                                .breaker = {.enabled = false},
                                .direct = random_.chance(0.3)};
  const auto planned = std::make_shared<error>();
  const auto executions = std::make_shared<int>(0);
  const auto fail = [=](const int&) -> result<int> {
    ++*executions;
    return *planned;
  };
  const auto at_once = node_.add_function("at_once", fail, options);
  const auto later = node_.add_function(
      "later",
      [at_once](const int& number, call_context& context, const reply<int>& respond) {
        at_once.call(number, context, respond);
      },
      options);
  const auto handle = caf::actor_cast<caf::actor>(actor_of(later));
  int failed = 0;
  for (int number = 1; number <= static_cast<int>(errc::internal); ++number) {
    for (const duration retry_after : {0ns, 1ns * random_.between(1, 999), duration{2h}}) {
      *planned = {static_cast<errc>(number), std::string(random_.below(2) * 5000, 'x'),
                  retry_after};
      *executions = 0;
      expect(is_error(at_once.call(1, 1s), *planned) && is_error(later.call(1, 1s), *planned) &&
                 is_error(call_actor<int>(node_, handle, 1s, 1), *planned),
             "an error keeps its code, its text and its time to retry on each way to a caller");
      expect(*executions == 3, "a request that got an error of its worker is not repeated");
      if (!is_caused_by_caller(planned->code) && !options.direct) failed += 2;
    }
  }
  compare_with_model("the good, late and failed requests of a service that passes errors on",
                     counts_of("later"), "0 0 " + std::to_string(failed));
}

/// C++ lets a program throw any value, not only a `std::exception`.
void random_calls_run::check_foreign_exceptions() {
  const auto target = add("foreign", {.breaker = {.enabled = false}});
  const scripted_request in_handler{[](auto&, const auto&) { throw 7; }};
  const scripted_request in_callback{[target](call_context& context, const reply<int>& respond) {
    target.call(responding(), context, [respond](const result<int>&) { throw 7; });
  }};
  for (const auto& request : {in_handler, in_callback}) {
    starts_.clear();
    expect(code_of_result(target.call(request, 1s)) == errc::poisoned,
           "a request gets the blame for an exception of any type");
    wait(10ms);
    expect(starts_.size() == 2, "an exception of any type ends one worker for each attempt");
  }
  const auto bystander = send(target, keeping());
  target.call(responding(), 1s, [](const result<int>&) { throw 7; });
  wait(0s);
  kept_.back()(7);
  wait(0s);
  expect(bystander->code == errc::none && bystander->elapsed == 0ns,
         "the exception of a caller's callback harms no other request");
  node_.every(10ms, "foreign_task", [] { throw 7; });
  wait(35ms);
  node_.remove("foreign_task");
  expect(
      detail::world_of(world_).counters()["troupe_task_failures_total services/foreign_task"] == 3,
      "a task goes on after an exception of any type");
}

void random_calls_run::check_ids() {
  const auto target = add("ids", {.deadline = 1ms, .direct = random_.chance(0.5)});
  std::vector<log_context> seen;
  std::vector<time_point> deadlines;
  const scripted_request request{[&](call_context& context, const reply<int>& respond) {
    seen.push_back({context.id(), context.trace()});
    deadlines.push_back(context.deadline());
    respond(7);
  }};
  const time_point deadline = now() + 48h + 1ns * random_.between(0, 999);
  const auto send_with = [&](log_context ids) {
    seen.clear();
    target.call(request, deadline, ids, [](const result<int>&) {});
    wait(0s);
    expect(seen.size() == 1, "each request is executed once, also with the id of an earlier one");
    return seen.front();
  };
  const auto generated = send_with({});
  const auto with_id = send_with({generated.request, {}});
  const auto with_trace = send_with({{}, generated.trace});
  expect(with_id.request == generated.request && with_id.trace != trace_id{} &&
             with_trace.trace == generated.trace && with_trace.request &&
             with_trace.request != generated.request,
         "a node generates exactly those ids that a request lacks");
  expect(deadlines == std::vector(3, deadline), "a worker gets the deadline of the caller");
}

/// The ids of work differ in one bit, which may be any of the 64.
void random_calls_run::check_work_ids() {
  const auto target = add("work_ids", {.breaker = {.enabled = false}, .retries = {.attempts = 1}});
  const auto code_of_content = [&](std::uint64_t content) {
    return code_of_result(target.call({responding().run, content}, 1s));
  };
  const std::uint64_t poison = (random_() | 1) << (32 * random_.below(2));
  for (int round = 0; round < 2; ++round) static_cast<void>(target.call(crashing(poison), 1s));
  expect(code_of_content(poison) == errc::poisoned, "work with any id is quarantined");
  for (int bit = 0; bit < 64; ++bit) {
    expect(code_of_content(poison ^ (std::uint64_t{1} << bit)) == errc::none,
           "work with a similar id is not quarantined");
  }
}

void random_calls_run::check_first_runs() {
  for (const duration first_after : {duration{-1ns}, duration{1ns}, duration{25ms + 1ns}}) {
    const duration period = random_.chance(0.5) ? 10ms + 1ns : duration{300us};
    const auto first = now() + (first_after > 0ns ? first_after : period);
    const auto runs = std::make_shared<std::vector<time_point>>();
    node_.every(period, "first_runs", [this, runs] { runs->push_back(now()); },
                {.first_after = first_after});
    clock().run_until(first + 2 * period);
    node_.remove("first_runs");
    expect(*runs == std::vector{first, first + period, first + 2 * period},
           "a task first runs after `first_after`, which may be longer than its period");
  }
}

/// The program's options are not even valid before the configuration has overridden them.
void random_calls_run::check_overrides() {
  const auto target = add("overridden", {.workers = 0, .concurrent = 9, .waiting_limit = 9});
  expect(starts_.size() == 2, "the last setting for exactly this service counts");
  kept_.clear();
  std::vector<response_ptr> responses;
  for (int count = 0; count < 4; ++count) responses.push_back(send(target, keeping()));
  expect(kept_.size() == 2 && responses[2]->code == errc::none &&
             responses[3]->code == errc::overloaded,
         "a service has the limits of the configuration");
  wait(2ms);
  for (std::size_t index = 0; index < kept_.size(); ++index) {
    kept_[index](7);
    wait(0s);
  }
  compare_with_model("the good, late and failed requests with a configured objective",
                     counts_of("overridden"), "0 3 1");
  node_.remove("overridden");
}

/// A rejected member must leave its name free, and a member of that name unharmed.
void random_calls_run::check_rejected_members() {
  const auto target = add("taken", {});
  expect(throws<std::invalid_argument>([&] { add("taken", {}); }) &&
             code_of_result(target.call(responding(), 1s)) == errc::none,
         "a service goes on after another one has asked for its name");
  const auto make_nothing = [](actor_context&) { return caf::actor{}; };
  const auto make_nobody = [](worker_context&) -> scripted_worker { throw 7; };
  const auto begin = now();
  using invalid = std::invalid_argument;
  expect(throws<invalid>([&] { add("free", {.concurrent = 0}); }) &&
             throws<invalid>([&] { node_.every(-1ns, "free", [] {}); }) &&
             throws<invalid>([&] { node_.add_group("free", {.period = -1ns}); }) &&
             throws<std::runtime_error>([&] { add_actor(node_, "free", make_nothing); }) &&
             throws<std::runtime_error>([&] { node_.add_workers("free", make_nobody); }) &&
             now() == begin,
         "a member that cannot run is rejected at once");
  expect(code_of_result(add("free", {}).call(responding(), 1s)) == errc::none,
         "the name of a rejected member stays free");
}

}  // namespace troupe::chaos

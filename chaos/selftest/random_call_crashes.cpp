// What the callers of a service see when its workers crash.

#include "chaos/selftest/random_calls.hpp"

namespace troupe::chaos {

/// The blame goes to the request whose handler or callback has thrown, and not to those beside it.
void random_calls_run::check_crashes() {
  const auto helper = add("helper", {});
  for (const std::uint32_t attempts : {1U, 2U, 3U}) {
    const auto target =
        add("crashes", {.breaker = {.enabled = false}, .retries = {.attempts = attempts}});
    kept_.clear();
    const auto bystander = send(target, keeping());
    const scripted_request in_callback{[&](call_context& context, const reply<int>& respond) {
      helper.call(responding(), context,
                  [respond](const result<int>&) { throw std::runtime_error("a defect"); });
    }};
    const auto culprit = send(target, random_.chance(0.5) ? crashing() : in_callback);
    wait(100ms);
    expect(culprit->code == errc::poisoned && starts_.size() == attempts + 1 &&
               starts_.back().incarnation == starts_.front().incarnation + attempts,
           "a request is poisonous when it has crashed as many workers as it has attempts");
    expect((kept_.size() > 1) == (attempts > 1),
           "a request that was begun is repeated exactly if its service allows that");
    kept_.back()(7);
    wait(0s);
    expect(bystander->elapsed < 1s &&
               bystander->code == (attempts > 1 ? errc::none : errc::unavailable),
           "a request does not get the blame for the crash of another one");
    const auto open = send(target, keeping());
    expect(!starts_.back().stop.stop_requested(), "a worker that runs is not asked to stop");
    node_.remove("crashes");
    wait(0s);
    expect(starts_.back().stop.stop_requested() &&
               (open->code == errc::stopping || open->code == errc::unavailable),
           "the removal of a service stops its workers and ends its requests");
  }
}

void random_calls_run::check_quarantine() {
  const auto reserve = static_cast<std::uint32_t>(random_.between(2, 4));
  const auto target = add(
      "quarantine", {.breaker = {.enabled = false}, .retries = {.ratio = 0, .reserve = reserve}});
  const auto code_of_content = [&](std::uint64_t content) {
    return code_of_result(target.call({responding().run, content}, 1s));
  };
  for (int round = 0; round < 2; ++round) {
    expect(code_of_content(5) == errc::none, "one poisonous request begins no quarantine");
    expect(code_of_result(target.call(crashing(5), 1s)) == errc::poisoned,
           "a request that always crashes is poisonous");
  }
  const auto release = now() + 5min;
  for (std::uint32_t retries = 2; retries <= reserve; ++retries) {
    expect(code_of_result(target.call(crashing(), 1s)) ==
               (retries < reserve ? errc::poisoned : errc::crashed),
           "a service repeats as many requests as its reserve allows");
  }
  clock().run_until(release - 1ns);
  expect(code_of_content(5) == errc::poisoned && code_of_content(6) == errc::none,
         "the quarantine holds the poisonous content alone");
  wait(1ns);
  expect(code_of_content(5) == errc::none, "the quarantine ends after five minutes");
  compare_with_model("the good, late and failed requests with a quarantine",
                     counts_of("quarantine"), "4 0 " + std::to_string(reserve + 2));
}

void random_calls_run::check_restarts() {
  const auto max_restarts = static_cast<std::uint32_t>(random_.between(1, 3));
  const duration pause = 5ms * random_.below(2);
  const auto target =
      add("restarts", {.breaker = {.enabled = false},
                       .retries = {.attempts = 1},
                       .restarts = {.max_restarts = max_restarts, .period = 2s, .pause = pause}});
  for (std::uint32_t crashes = 0; crashes <= max_restarts; ++crashes) {
    const auto begin = now();
    send(target, crashing());
    wait(200ms);
    const bool gives_up = crashes == max_restarts;
    const auto expected = gives_up ? 0ns : pause * (1 << crashes);
    const auto elapsed = starts_.back().time - begin;
    expect(elapsed >= expected * 8 / 10 && elapsed <= expected * 12 / 10,
           "the pause before the restart of a worker doubles until its supervisor gives up");
  }
  expect(code_of_result(target.call(responding(), 1s)) == errc::none,
         "a service responds again after the supervisor of its workers has given up");
}

}  // namespace troupe::chaos

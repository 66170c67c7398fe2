#include "runtime/modules/discovery/addition_service.hpp"

#include <troupe/learning.hpp>

#include <atomic>

namespace troupe::detail {
namespace {

addition_callback first_call_of(addition_callback done) {
  return [done = std::move(done),
          was_called = std::make_shared<std::atomic<bool>>(false)](result<wire::addition> added) {
    if (!was_called->exchange(true)) done(std::move(added));
  };
}

error reason_for_missing(error problem) {
  if (problem.code == errc::deadline_exceeded) problem.text = "no time was left";
  if (problem.code == errc::overloaded) problem.text = "too many results are waiting";
  return problem;
}

}  // namespace

void addition_service::open(const group& parent, bool starts_now) {
  if (starts_now) return start(parent);
  state_.set({.parent = parent, .outcome = std::nullopt});
}

addition_step addition_service::serve(addition_step step) {
  step.run = [this, run = std::move(step.run)](const addition_request& request,
                                               addition_callback done) {
    send({run, request, first_call_of(std::move(done))});
  };
  return step;
}

void addition_service::close() {
  state_.update([](start_state& state) {
    if (state.parent) state = {.outcome = error{errc::stopping, "the node is stopping"}};
  });
  if (starter_.joinable()) starter_.join();
}

// A worker is free when `run` returns, so a summary that waits for its model holds up nobody.
void addition_service::start(group parent) {
  const auto execute = [](const job& work, const call_context& context) {
    addition_request request = work.request;
    if (request.report) {  // A worker that was given up may outlast the module that keeps findings.
      request.report = [report = work.request.report, stop = context.stop()](finding item) {
        if (!stop.stop_requested()) report(std::move(item));
      };
    }
    work.run(request, work.done);
  };
  result<handle> outcome = handle();
  try {
    // A late step says nothing about the next one, and a second attempt would report its findings twice.
    outcome = parent.add_function(name_, execute,
                                  {.workers = 2,
                                   .blocking = true,
                                   .waiting_limit = 256,
                                   .breaker = {.enabled = false},
                                   .retries = {.attempts = 1}});
  } catch (const std::exception& problem) {
    outcome = error{errc::unavailable, problem.what()};
  }
  std::vector<job> waiting;
  state_.update([&](start_state& state) {
    state.outcome = outcome;
    waiting.swap(state.waiting);
  });
  for (const job& work : waiting) call(outcome, work);
}

void addition_service::send(const job& work) {
  std::optional<result<handle>> outcome = state_.get()->outcome;
  if (!outcome) {
    state_.update([&](start_state& state) {
      outcome = state.outcome;
      if (!outcome) state.waiting.push_back(work);
      if (const std::optional<group> parent = std::exchange(state.parent, std::nullopt))
        starter_ = std::jthread([this, services = *parent] { start(services); });
    });
  }
  if (outcome) call(*outcome, work);
}

// With the ids of its request, the call is also taken while the node drains.
void addition_service::call(const result<handle>& target, const job& work) {
  if (!target) return work.done(target.error());
  const addition_request& request = work.request;
  const discovery_result& answer = **request.group.outcome;
  target->with_attributes({.caller = request.caller})
      .call(work, std::max(request.deadline, request.last_moment), {answer.id, answer.trace},
            [done = work.done](const result<success>& response) {
              if (!response) done(reason_for_missing(response.error()));
            });
}

}  // namespace troupe::detail

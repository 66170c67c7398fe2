#include "runtime/apps/discovery/addition_service.hpp"

#include <troupe/on_demand.hpp>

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

// A worker is free when `run` returns, so a summary that waits for its model holds up nobody.
void addition_service::open(group& parent, bool starts_now) {
  const auto execute = [](const step_call& work, const call_context& context) {
    addition_job job = work.job;
    // A worker that was given up may outlast the module that keeps findings.
    if (const finding_reporter& report = work.job.request.report) {
      job.request.report = [report, stop = context.stop()](finding item) {
        if (!stop.stop_requested()) report(std::move(item));
      };
    }
    work.run(job, work.done);
  };
  // A late step says nothing about the next one, and a second attempt would report its findings twice.
  const service_options rules{
      .workers = 2, .blocking = true, .waiting_limit = 256, .breaker = {.enabled = false}};
  workers_.set(starts_now ? parent.add_function(name_, execute, rules)
                          : add_on_demand(parent, name_, execute, rules));
}

node_step addition_service::serve(node_step step) {
  step.run = [this, run = std::move(step.run)](const addition_job& job, addition_callback done) {
    send({run, job, first_call_of(std::move(done))});
  };
  return step;
}

// With the ids of its request, the call is also taken while the node drains.
void addition_service::send(const step_call& work) const {
  const addition_job& job = work.job;
  const discovery_result& answer = *job.request.answer;
  workers_.get()
      ->with_attributes({.caller = job.caller})
      .call(work, std::max(job.request.deadline, job.last_moment), {answer.id, answer.trace},
            [done = work.done](const result<success>& response) {
              if (!response) done(reason_for_missing(response.error()));
            });
}

}  // namespace troupe::detail

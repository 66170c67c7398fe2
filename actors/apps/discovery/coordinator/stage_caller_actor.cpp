#include "actors/apps/discovery/coordinator/stage_caller_actor.hpp"

#include <string>
#include <utility>

#include "messages/discovery/chosen_models.hpp"

namespace troupe::discovery {

namespace {

std::vector<discovery_run::run_report> reports_of(const stage_response& response) {
  std::vector<discovery_run::run_report> out;
  out.reserve(response.runs.size());
  for (const auto& run : response.runs)
    out.push_back({.stage = run.stage,
                   .elapsed = run.elapsed,
                   .cut_short = run.cut_short,
                   .error = run.error});
  return out;
}

error no_permit_error(stage_id stage, duration retry_after) {
  return {errc::unavailable,
          "the breaker of " + std::string(to_string(stage)) + " lets a few calls try, and no more",
          retry_after};
}

detail::shared_attributes attributes_of(const discovery_request& request) {
  call_attributes out{request.caller, request.routing_key,
                      static_cast<call_priority>(request.priority)};
  return out == call_attributes{} ? nullptr
                                  : std::make_shared<const call_attributes>(std::move(out));
}

bool has_version(const discovery_run& run, stage_id stage) {
  return run.request().models && run.request().models->of(stage).send;
}

stage_job make_job(const discovery_run& run, const stage_call& call) {
  const auto& request = run.request();
  const auto& job = call.job;
  return {.id = request.id,
          .trace = request.trace,
          .deadline = run.deadline(),
          .content = work_hash(run.input(), job.mode, request.level, job.stages),
          .stages = job.stages,
          .mode = job.mode,
          .level = request.level,
          .seed = request.seed,
          .stop = call.stop.get_token(),
          .predicted_cost = job.predicted_cost,
          .input = request.input,
          .so_far = run.found(),
          .hedge = call.permit.breaker.probe == 0,  // no hedges for the breaker's trial calls
          .attributes = attributes_of(request)};
}

}  // namespace

stage_caller::stage_caller(coordinator_actor::pointer self, coordinator_clock& clock,
                           const options& settings, router_table routers,
                           std::shared_ptr<cost_model> costs,
                           std::shared_ptr<activity_board> activity, run_updater update_run)
    : self_(self),
      clock_(clock),
      costs_(std::move(costs)),
      activity_(std::move(activity)),
      update_run_(std::move(update_run)) {
  for (const auto stage : all_stages) {
    links_.push_back(
        {.calls = stage_calls({stage, settings.bulkhead_options, settings.response_timeout}),
         .router = std::move(routers[static_cast<std::size_t>(stage)]),
         .breaker = {}});
  }
}

stage_caller::~stage_caller() {
  for (auto& [key, call] : version_calls_) call.stop.request_stop();
  for (const auto stage : all_stages) {
    link_to(stage).calls.stop_due_calls(time_point::max());
    activity_->publish(stage, {});
  }
}

void stage_caller::set_router(const stage_route& route) {
  link_to(route.stage).router = route.router;
}

void stage_caller::set_breaker(const breaker_route& route) {
  link_to(route.stage).breaker = route.actor;
  if (route.actor) self_->send(route.actor, watch_breaker{breaker_watcher(self_)});
}

void stage_caller::update_breaker(const breaker_update& update) {
  link_to(update.stage).calls.gate().update_breaker(update.view);
  if (update.view.state == breaker_state::open) give_up_unresponsive(update.stage);
}

void stage_caller::list_held(held_resources& held) const {
  for (std::size_t n = 0; n < links_.size(); ++n) {
    const std::string stage(to_string(static_cast<stage_id>(n)));
    held.add("calls of " + stage, links_[n].calls.size());
    held.add("bulkhead calls of " + stage, links_[n].calls.gate().open_calls());
  }
  if (!version_calls_.empty()) held.add("calls of versions", version_calls_.size());
}

discovery_run::stage_set stage_caller::isolated_stages(const discovery_run& run) const {
  discovery_run::stage_set out;
  for (std::size_t index = 0; index < links_.size(); ++index)
    out[index] = !links_[index].calls.gate().is_closed() || has_version(run, all_stages[index]);
  return out;
}

error stage_caller::start(request_key request, const discovery_run& run, const planned_job& job) {
  if (has_version(run, job.stages.front())) {
    send_to_version(request, run, job);
    return {};
  }
  auto& calls = link_to(job.stages.front()).calls;
  const auto decision = calls.start(request, job, run.deadline(), clock_.now());
  if (decision.result != stage_gate::verdict::permit_needed) {
    return handle_decision(request, run, job, decision);
  }
  request_permit(request, job, run.deadline());
  return {};
}

error stage_caller::handle_decision(request_key request, const discovery_run& run,
                                    const planned_job& job, const stage_gate::decision& decision) {
  const auto stage = job.stages.front();
  if (decision.result == stage_gate::verdict::go) send(request, run, stage);
  if (decision.error) report(link_to(stage), false);  // returns the permit, if there was one
  return decision.error;
}

void stage_caller::request_permit(request_key request, const planned_job& job,
                                  time_point deadline) {
  const auto stage = job.stages.front();
  const auto start_with = [this, request, job, stage](const breaker_permit& granted) {
    return update_run_(request, [&](discovery_run& run) {
      const auto decision =
          link_to(stage).calls.start_with(granted, request, job, run.deadline(), clock_.now());
      if (const auto error = handle_decision(request, run, job, decision)) run.failed(job, error);
    });
  };
  self_->request(link_to(stage).breaker, caf::infinite, permit_request{deadline})
      .then(
          [this, request, job, stage, start_with](const permit_response& response) {
            if (!response.granted) {
              update_run_(request, [&](discovery_run& run) {
                run.failed(job, no_permit_error(stage, response.retry_after));
              });
            } else if (!start_with(*response.granted)) {
              link_to(stage).calls.gate().return_unused(*response.granted);
              report(link_to(stage), false);
            }
          },
          // If the breaker's actor is down, the call goes on without its protection.
          [start_with](const caf::error&) { start_with({}); });
}

void stage_caller::send(request_key request, const discovery_run& run, stage_id stage) {
  auto& link = link_to(stage);
  const auto now = clock_.now();
  clock_.wake_by(now + link.calls.gate().response_timeout(), now);
  auto job = make_job(run, link.calls.begin(request, now));
  activity_->publish(stage, link.calls.activity());
  const auto content = job.content;
  const auto mode = job.mode;
  self_->request(link.router, caf::infinite, std::move(job))
      .then(
          [this, request, stage, content, mode, size = run.size()](stage_response& response) {
            if (response.content != content) {
              return handle_response(request, stage,
                                     error{errc::internal, "the answer is of another job"});
            }
            learn_costs(response, mode, size);
            handle_response(request, stage, std::move(response));
          },
          [this, request, stage](const caf::error& error) {
            handle_response(request, stage, to_error(error));
          });
}

// Late responses count too. Otherwise the model would learn from fast runs only.
void stage_caller::learn_costs(const stage_response& response, quality_mode mode,
                               const work_size& size) {
  for (const auto& stage_run : response.runs) {
    if (stage_run.cut_short || stage_run.error || !stage_run.is_measured) continue;
    costs_->observe(stage_run.stage, mode, size, stage_run.elapsed);
  }
}

// A service answers by a callback, which sends the result here as the response to a request.
void stage_caller::send_to_version(request_key request, const discovery_run& run,
                                   const planned_job& job) {
  const stage_id stage = job.stages.front();
  const auto& branch = run.request().models->of(stage);
  const version_call& call = version_calls_[{request, stage}] = {job};
  const caf::message_id id = self_->new_request_id(caf::message_priority::normal).response_id();
  self_->add_multiplexed_response_handler(
      id, {[this, request, stage, learns = branch.is_active, mode = job.mode,
            size = run.size()](stage_response& response) {
             if (learns) learn_costs(response, mode, size);
             handle_response(request, stage, std::move(response));
           },
           [this, request, stage](const caf::error& error) {
             handle_response(request, stage, to_error(error));
           }});
  branch.send(make_job(run, {.job = job, .permit = {}, .stop = call.stop}),
              [address = self_->address(), id](result<stage_response> response) {
                const auto coordinator = caf::actor_cast<caf::strong_actor_ptr>(address);
                if (!coordinator) return;
                coordinator->enqueue(nullptr, id,
                                     response ? caf::make_message(*std::move(response))
                                              : caf::make_message(make_error(response.error())),
                                     nullptr);
              });
}

void stage_caller::handle_response(request_key request, stage_id stage,
                                   const result<stage_response>& response) {
  if (!response) return fail_call(request, stage, response.error());
  update_run_(request, [&](discovery_run& run) {
    duration work_time{0};
    for (const auto& stage_run : response->runs) work_time += stage_run.elapsed;
    const auto job = end_call(request, stage, errc::none, work_time);
    if (job) run.answered(*job, response->found, reports_of(*response));
  });
}

void stage_caller::fail_call(request_key request, stage_id stage, const error& error) {
  update_run_(request, [&](discovery_run& run) {
    if (const auto job = end_call(request, stage, error.code)) run.failed(*job, error);
  });
}

void stage_caller::end_calls(request_key request) {
  for (const auto stage : all_stages) end_call(request, stage, errc::deadline_exceeded);
}

std::optional<stage_caller::planned_job> stage_caller::end_call(request_key request, stage_id stage,
                                                                errc code,
                                                                std::optional<duration> work_time) {
  if (const auto call = version_calls_.extract({request, stage})) {
    call.mapped().stop.request_stop();
    return call.mapped().job;
  }
  auto& link = link_to(stage);
  if (code == errc::deadline_exceeded && link.calls.size() > 0)
    link.calls.gate().update_others(activity_->activity_of_others(stage));
  auto ended = link.calls.end(request, code, clock_.now(), work_time);
  if (!ended) return std::nullopt;
  activity_->publish(stage, link.calls.activity());
  report(link, false);
  apply({stage, std::move(ended->next)});
  return ended->job;
}

void stage_caller::apply(stage_orders next) {
  if (next.orders.begin.empty() && next.orders.reject.empty()) return;
  orders_.add(std::move(next), [this](const stage_orders& current) {
    const auto stage = current.stage;
    for (const auto request : current.orders.begin) {
      update_run_(request, [&](discovery_run& run) { send(request, run, stage); });
    }
    for (const auto request : current.orders.reject) {
      fail_call(request, stage, {errc::deadline_exceeded, "its turn at the stage did not come"});
    }
  });
}

void stage_caller::report(stage_link& link, bool all) {
  auto& gate = link.calls.gate();
  const auto permits = gate.take_returned_permits();
  auto samples = gate.take_samples(all);
  if (!link.breaker) return;
  for (const auto& permit : permits) self_->send(link.breaker, permit);
  if (samples) self_->send(link.breaker, *std::move(samples));
}

void stage_caller::set_stop_time(request_key request, time_point stop_time) {
  bool pending = false;
  for (auto& link : links_) pending = link.calls.set_stop_time(request, stop_time) || pending;
  for (auto call = version_calls_.lower_bound({request, {}});
       call != version_calls_.end() && call->first.first == request; ++call) {
    call->second.stop_time = stop_time;
    pending = pending || !call->second.stop.stop_requested();
  }
  if (pending) clock_.wake_by(stop_time, clock_.now());
}

void stage_caller::tick(bool shedding, time_point now) {
  for (const auto stage : all_stages) {
    auto& link = link_to(stage);
    link.calls.gate().update_others(activity_->activity_of_others(stage));
    clock_.wake_by(link.calls.find_unresponsive(shedding, now), now);
    activity_->publish(stage, link.calls.activity());
    report(link, false);
  }
  for (const auto stage : all_stages) {
    if (!link_to(stage).calls.gate().is_closed()) give_up_unresponsive(stage);
  }
  for (auto& link : links_) clock_.wake_by(link.calls.stop_due_calls(now), now);
  for (auto& [key, call] : version_calls_) {
    if (call.stop_time <= now) call.stop.request_stop();
    if (!call.stop.stop_requested()) clock_.wake_by(call.stop_time, now);
  }
}

// Ends the calls to a stage that does not respond, although its breaker is not closed. Their
// requests are answered with what there is, and make room for others.
void stage_caller::give_up_unresponsive(stage_id stage) {
  for (const auto request : link_to(stage).calls.unresponsive_requests()) {
    fail_call(request, stage,
              {errc::unavailable, "it answers nobody, and its breaker is not closed"});
  }
}

void stage_caller::flush(time_point now) {
  for (const auto stage : all_stages) {
    apply({stage, link_to(stage).calls.tick(now)});
    report(link_to(stage), true);
  }
}

void stage_caller::note_pause(time_point now) {
  for (auto& link : links_) link.calls.gate().note_pause(now);
}

}  // namespace troupe::discovery

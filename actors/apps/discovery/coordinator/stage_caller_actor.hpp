#pragma once

#include <troupe/module/held_resources.hpp>
#include <troupe/module/sequential_queue.hpp>
#include <troupe/result.hpp>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "actors/apps/discovery/coordinator/coordinator_clock_actor.hpp"
#include "actors/apps/discovery/coordinator/stage_calls.hpp"
#include "messages/discovery/coordinator.hpp"

namespace troupe::discovery {

/// Calls the stages for a coordinator: sends jobs to the routers of the stages, asks their circuit
/// breakers for permits, and reports the outcomes to them. It is a part of the coordinator's actor,
/// not an actor of its own. `stage_calls` makes the decisions.
///
/// Requests learn of their results through `update_run`, which the coordinator provides.
class stage_caller {
 public:
  using planned_job = discovery_run::planned_job;
  using run_change = std::function<void(discovery_run&)>;
  /// Applies a change to the run of a request and starts the jobs that come next. Returns false if
  /// the request no longer runs.
  using run_updater = std::function<bool(request_key, const run_change&)>;
  using router_table = std::array<stage_actor, all_stages.size()>;  // by stage

  struct options {
    resilience::bulkhead::options bulkhead_options = {};        // for each stage
    duration response_timeout = std::chrono::milliseconds(50);  // of a stage, see stage_gate
  };

  stage_caller(coordinator_actor::pointer self, coordinator_clock& clock, const options& settings,
               router_table routers, std::shared_ptr<cost_model> costs,
               std::shared_ptr<activity_board> activity, run_updater update_run);
  /// Asks the workers of all running calls to stop.
  ~stage_caller();
  stage_caller(const stage_caller&) = delete;
  stage_caller& operator=(const stage_caller&) = delete;

  void set_router(const stage_route& route);
  void set_breaker(const breaker_route& route);
  void update_breaker(const breaker_update& update);

  void list_held(held_resources& held) const;

  /// The stages that must have a job of their own: their breakers are not closed, or a version of their
  /// model from the registry runs them.
  [[nodiscard]] discovery_run::stage_set isolated_stages(const discovery_run& run) const;

  /// Calls the first stage of a job. Returns an error if the job was rejected at once.
  [[nodiscard]] error start(request_key request, const discovery_run& run, const planned_job& job);
  /// Sets when the running calls of a request are asked for their best results so far.
  void set_stop_time(request_key request, time_point stop_time);
  /// Ends the calls of a request whose deadline has come, or whose other stages have failed.
  void end_calls(request_key request);

  /// Handles unresponsive stages and stop times. `shedding` is explained at
  /// `stage_gate::is_unresponsive`.
  void tick(bool shedding, time_point now);
  /// Handles waiting calls, and reports everything that is left to the breakers.
  void flush(time_point now);
  /// The coordinator itself was held up until `now`, so missing responses are not the stages'
  /// fault.
  void note_pause(time_point now);

 private:
  /// The connection to one stage.
  struct stage_link {
    stage_calls calls;
    stage_actor router;
    breaker_actor breaker;
  };

  /// A call to a version from the registry. It passes no gate, because that version has its own.
  struct version_call {
    planned_job job;
    std::stop_source stop = {};
    time_point stop_time = time_point::max();
  };

  /// What happens next to the calls that wait for a stage.
  struct stage_orders {
    stage_id stage = stage_id::statistics;
    stage_calls::orders orders;
  };

  [[nodiscard]] stage_link& link_to(stage_id stage) {
    return links_[static_cast<std::size_t>(stage)];
  }
  [[nodiscard]] error handle_decision(request_key request, const discovery_run& run,
                                      const planned_job& job, const stage_gate::decision& decision);
  void request_permit(request_key request, const planned_job& job, time_point deadline);
  void send(request_key request, const discovery_run& run, stage_id stage);
  void send_to_version(request_key request, const discovery_run& run, const planned_job& job);
  void learn_costs(const stage_response& response, quality_mode mode, const work_size& size);
  void handle_response(request_key request, stage_id stage, const result<stage_response>& response);
  std::optional<planned_job> end_call(request_key request, stage_id stage, errc code,
                                      std::optional<duration> work_time = std::nullopt);
  void fail_call(request_key request, stage_id stage, const error& error);
  void give_up_unresponsive(stage_id stage);
  void apply(stage_orders next);
  void report(stage_link& link, bool all);

  coordinator_actor::pointer self_;
  coordinator_clock& clock_;
  std::shared_ptr<cost_model> costs_;
  std::shared_ptr<activity_board> activity_;
  run_updater update_run_;
  std::vector<stage_link> links_;  // by stage
  std::map<std::pair<request_key, stage_id>, version_call> version_calls_;
  sequential_queue<stage_orders> orders_;
};

}  // namespace troupe::discovery

#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/open_requests.hpp>
#include <troupe/module/sequential_queue.hpp>

#include <array>
#include <cstdint>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "actors/apps/discovery/coordinator/background_completion.hpp"
#include "actors/apps/discovery/coordinator/cache_client_actor.hpp"
#include "actors/apps/discovery/coordinator/coordinator_clock_actor.hpp"
#include "actors/apps/discovery/coordinator/discovery_metrics.hpp"
#include "actors/apps/discovery/coordinator/discovery_run.hpp"
#include "actors/apps/discovery/coordinator/request_admission.hpp"
#include "actors/apps/discovery/coordinator/stage_caller_actor.hpp"
#include "messages/discovery/coordinator.hpp"

namespace troupe::discovery {

/// Runs discovery requests and answers each of them before its deadline with whatever was found.
///
///   accept --> looking_up --miss--> queued --admitted--> running --> concluding --> answer
///                  |                  |                     |
///                  +-- hit: answer    +-- rejected: error   +-- at the deadline at the latest
///
/// Requests that do not use the cache begin as `queued`.
///
/// This class keeps the requests and moves them from phase to phase. Its parts are `cache_client`,
/// `request_admission`, `stage_caller`, and `discovery_run`, which plans the jobs of one request.
class coordinator_state {
 public:
  using handle = coordinator_actor;
  static constexpr const char* name = "coordinator";

  struct options {
    discovery_run::options run;
    std::uint32_t waiting_limit = 10'000;
    // For requests that the cache cannot answer.
    resilience::admission::options admission_options = {};
    resilience::bulkhead::options bulkhead_options = {};        // for each stage
    duration response_timeout = std::chrono::milliseconds(50);  // of a stage, see stage_gate
    // Time to complete a partial result for the cache after its caller was answered. 0: never.
    duration background_completion_time{0};
    std::uint64_t model_version = 0;
    duration stale_while_revalidate{0};
    duration stale_if_error{0};  // for callers that accept a cached answer as a fallback
  };

  struct route_table {
    std::array<stage_actor, all_stages.size()> stages;
    // Empty if there is no cache. A shard that is down is an empty handle.
    std::vector<cache_shard_actor> shards;
  };

  struct dependencies {
    route_table routes;
    std::shared_ptr<cost_model> costs;  // the supervisor keeps what was learned over restarts
    std::shared_ptr<discovery_metrics> metrics;
    actor_clock time;
    std::shared_ptr<activity_board> activity = std::make_shared<activity_board>();
  };

  coordinator_state(handle::pointer self, const options& settings, dependencies deps);
  ~coordinator_state();
  coordinator_state(const coordinator_state&) = delete;
  coordinator_state& operator=(const coordinator_state&) = delete;

  handle::behavior_type make_behavior();
  void list_held(held_resources& held) const;

 private:
  using ticket_id = request_admission::ticket_id;

  // The phases of a request.
  struct looking_up {};  // in the cache; also the phase of a request that was just accepted
  struct queued {        // waits for admission
    ticket_id ticket;
  };
  struct running {
    ticket_id ticket;
    std::unique_ptr<discovery_run> run;
  };
  struct concluding {};  // its answer is being selected; results of stages come too late

  /// An expired result from the cache, in case there is nothing better at the deadline.
  struct expired_result {
    discovery_result_ptr result;
    duration age{0};
    time_point received;  // when it had this age
  };

  /// A request from its acceptance to its answer.
  struct open_request {
    caf::typed_response_promise<discovery_result_ptr> promise;
    content_hash cache_key;
    cache_client::flight_leader flight;
    caf::message message;  // contains the job, because a copy of it would cost more than a lookup
    expired_result last_resort = {};
    std::variant<looking_up, queued, running, concluding> phase = {};

    [[nodiscard]] const coordinator_job& job() const { return message.get_as<coordinator_job>(0); }
    /// The earlier answer with the identity of this request. Null if there is none.
    [[nodiscard]] discovery_result_ptr earlier_answer(time_point now) const;
    /// If the request leads a flight and has no result for it, another one leads next.
    template <class Response>
    void deliver(Response&& response) {
      flight.abandon();
      promise.deliver(std::forward<Response>(response));
    }
  };

  caf::result<discovery_result_ptr> accept(const coordinator_job& job);
  void look_up(request_key key);
  void handle_lookup_response(request_key key, const cache_response& response);
  void offer(request_key key);
  void apply(request_admission::orders next);
  void begin(request_key key);
  void advance(request_key key);
  void finish(request_key key);
  void reject(request_key key, const error& error);
  void expire(request_key key, time_point now);
  void answer(request_key key, result<discovery_result_ptr> outcome);
  void revalidate(coordinator_job job, std::uint64_t ticket);
  void complete_in_background(const open_request& request, const discovery_result& computed);

  [[nodiscard]] discovery_run* find_run(request_key key);
  bool update_run(request_key key, const stage_caller::run_change& change);
  template <class Work>
  void attribute_crash_to(request_key key, Work work);
  void tick();
  void arm(time_point now);

  handle::pointer self_;
  options settings_;
  std::shared_ptr<cost_model> costs_;
  std::shared_ptr<discovery_metrics> metrics_;
  coordinator_clock clock_;
  cache_client cache_;
  stage_caller stages_;
  request_admission admission_;
  sequential_queue<request_admission::orders> admission_orders_;
  background_completion completion_;
  time_point last_flush_;  // of reports to the breakers and of metrics
  // A request crashes this actor, and has been answered with an error that says so.
  bool crash_attributed_ = false;
  open_requests<open_request> open_;
};

}  // namespace troupe::discovery

#pragma once

#include <troupe/module/actor_clock.hpp>

#include <functional>
#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include "actors/apps/discovery/pipeline/worker/stage_metrics.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe::worker {

/// Runs pipeline stages, one job at a time. It blocks its thread while it computes. Therefore, jobs
/// that take longer than about 200 us (`compute.pool_cost`) belong on a worker with its own thread,
/// that is, one spawned as detached. The code that spawns a worker chooses where it runs.
class stage_worker_state {
 public:
  using handle = stage_actor;
  static constexpr const char* name = "stage_worker";

  struct dependencies {
    std::shared_ptr<const stage_table> stages;
    std::shared_ptr<stage_metrics> metrics;
    std::function<void()> on_thread_start;  // if detached: sets the thread's priority; may be empty
    actor_clock time;
  };

  stage_worker_state(handle::pointer self, dependencies deps);

  handle::behavior_type make_behavior();

 private:
  caf::result<stage_response> run(const stage_job& job);

  handle::pointer self_;
  dependencies deps_;
};

}  // namespace troupe::worker

#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/supervision.hpp>

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include "messages/discovery/stage.hpp"

namespace troupe::test {

/// Tells a scripted worker what to do with each request, and records the requests it handled.
struct script {
  std::map<std::uint64_t, int> kills;  // by request id: how many more times the worker throws
  std::vector<std::uint64_t> handled;
};

/// A stage worker that throws when its script says so.
struct scripted_worker_state {
  using handle = stage_actor;
  static constexpr const char* name = "scripted_worker";

  scripted_worker_state(handle::pointer, std::shared_ptr<script> script)
      : plan(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {[this](const stage_job& job) -> caf::result<stage_response> {
      plan->handled.push_back(job.id.value);
      auto& remaining_kills = plan->kills[job.id.value];
      if (remaining_kills > 0) {
        --remaining_kills;
        throw std::runtime_error("scripted crash");
      }
      if (!job.stages.empty()) return make_error(errc::grammar_failed, "scripted failure");
      return stage_response{};
    }};
  }

  std::shared_ptr<script> plan;
};

inline stage_job job_with(std::uint64_t id, time_point deadline, duration cost = {}) {
  stage_job job;
  job.id = {id};
  job.deadline = deadline;
  job.predicted_cost = cost;
  return job;
}

}  // namespace troupe::test

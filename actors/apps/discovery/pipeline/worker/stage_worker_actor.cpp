#include "actors/apps/discovery/pipeline/worker/stage_worker_actor.hpp"

#include <utility>

namespace troupe::worker {

stage_worker_state::stage_worker_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)) {}

caf::result<stage_response> stage_worker_state::run(const stage_job& job) {
  auto now = deps_.time.now(self_);
  if (now >= job.deadline) {
    deps_.metrics->record_expired();
    return make_error(errc::deadline_exceeded, "its deadline passed while it waited for a worker");
  }
  if (!job.input) return make_error(errc::bad_input, "a stage job without traffic");
  const stage_input input{*job.input, job.level, {job.mode, job.seed, job.stop}};
  stage_response answer{job.so_far, {}, job.content};
  for (const auto stage : job.stages) {
    stage_run outcome{.stage = stage, .elapsed = {}, .cut_short = false, .error = {}};
    if (!answer.runs.empty() && now >= job.deadline) {
      outcome.error = {errc::deadline_exceeded, "the stages before it took until the deadline"};
      answer.runs.push_back(std::move(outcome));
      continue;
    }
    outcome.error =
        (*deps_.stages)[static_cast<std::size_t>(stage)](input, answer.found, outcome.cut_short);
    const auto end = deps_.time.now(self_);
    outcome.elapsed = end - now;
    now = end;
    deps_.metrics->record_run(stage, outcome.elapsed, outcome.error.code);
    answer.runs.push_back(std::move(outcome));
  }
  return answer;
}

stage_worker_state::handle::behavior_type stage_worker_state::make_behavior() {
  if (deps_.on_thread_start) deps_.on_thread_start();
  return {[this](const stage_job& job) { return run(job); }};
}

}  // namespace troupe::worker

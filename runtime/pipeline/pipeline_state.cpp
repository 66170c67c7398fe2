#include "runtime/pipeline/pipeline_state.hpp"

#include "runtime/shared/copyable.hpp"

#include <troupe/support/text.hpp>

#include <set>
#include <stdexcept>

namespace troupe::pipelines {
namespace {

bool are_valid(const pipeline_retries& retries) {
  return retries.pause > duration{0} && retries.pause <= retries.max_pause &&
         retries.max_pause <= std::chrono::hours(1) &&
         retries.give_up_after.value_or(duration{0}) >= duration{0};
}

bool is_valid(const detail::sink_definition& sink) {
  const auto is_in_range = [](duration time) {
    return time >= duration{0} && time <= std::chrono::hours(24);
  };
  return is_in_range(sink.flush_period) && is_in_range(sink.write_deadline);
}

std::string problem_of(const detail::stage_definition& step) {
  if (step.options.max_concurrent() == 0) return "concurrent: at least 1";
  if (step.max_group == 0) return "max_group: at least 1";
  if (step.options.call_time() <= duration{0}) return "deadline: above 0";
  if (!are_valid(step.options.retries))
    return "retries: 0 < pause <= max_pause <= 1h, and 0 <= give_up_after";
  return {};
}

std::string problem_of(const detail::pipeline_definition& definition) {
  const pipeline_options& options = definition.options;
  if (!definition.make_source || !definition.sink.make)
    return "its source and its sink need `make`";
  if (options.max_items == 0 || options.max_items > max_pipeline_items)
    return "max_items: from 1 to 1,000,000";
  if (definition.max_parked > max_pipeline_items) return "max_parked: at most 1,000,000";
  if (options.max_outputs == 0) return "max_outputs: at least 1";
  if (!are_valid(options.sink_retries))
    return "sink_retries: 0 < pause <= max_pause <= 1h, and 0 <= give_up_after";
  if (!is_valid(definition.sink) || !is_valid(definition.dead_letters))
    return "flush_period and write_deadline of a sink: from 0 (none) to 24h";
  std::set<std::string> names{"", "sink", "dead_letters"};
  for (const detail::stage_definition& step : definition.stages) {
    const std::string problem =
        names.insert(step.name).second ? problem_of(step) : "give it a name of its own";
    if (!problem.empty()) return concat({"the stage '", step.name, "': ", problem});
  }
  return {};
}

}  // namespace

pipeline_state::pipeline_state(detail::pipeline_definition checked)
    : definition_(std::move(checked)) {
  if (const std::string problem = problem_of(definition_); !problem.empty())
    throw std::invalid_argument(concat({"the pipeline '", definition_.name, "': ", problem}));
  pipeline_status first{.name = definition_.name, .max_items = definition_.options.max_items};
  for (const detail::stage_definition& step : definition_.stages)
    first.stages.push_back({step.name});
  first.stages.push_back({"sink"});
  first.stages.push_back({"dead_letters"});
  status_.set(std::move(first));
}

void pipeline_state::drain(std::move_only_function<void()> on_drained) {
  std::function<void()> done = copyable(std::move(on_drained));
  std::function<void()> next;
  drain_.update([&](drain_state& state) {
    state.is_ordered = true;
    next = state.is_finished ? done : state.wake;
    if (done && !state.is_finished) state.waiting.push_back(std::move(done));
  });
  if (next) next();
}

void pipeline_state::attach(std::function<void()> wake) {
  drain_.update([&](drain_state& state) { state.wake = std::move(wake); });
}

void pipeline_state::finish_drain() {
  std::vector<std::function<void()>> waiting;
  drain_.update([&](drain_state& state) {
    state.is_finished = true;
    waiting.swap(state.waiting);
  });
  for (const auto& done : waiting) done();
}

}  // namespace troupe::pipelines

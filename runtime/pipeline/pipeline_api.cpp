// The functions behind <troupe/pipeline.hpp>.

#include "runtime/pipeline/pipeline_worker.hpp"
#include "runtime/service/draining_client.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

std::shared_ptr<running_pipeline> start_pipeline(group& parent, pipeline_definition definition) {
  const auto state = std::make_shared<pipelines::pipeline_state>(std::move(definition));
  const service_environment& node = parent.implementation()->environment();
  pipelines::pipeline_worker::dependencies deps{state, node.host, {node.open_requests}};
  for (const stage_definition& step : state->definition().stages) {
    const auto* const client = dynamic_cast<const draining_client*>(step.client.get());
    if (client != nullptr && deps.open_requests.back() != client->awaited_calls())
      deps.open_requests.push_back(client->awaited_calls());
  }
  parent.add_workers(
      state->definition().name,
      [deps](worker_context& context) { return pipelines::pipeline_worker(deps, context); },
      {.blocking = state->definition().blocks,
       .direct = true,
       .retries = {.attempts = 1},
       .restarts = {.pause = std::chrono::milliseconds(10)}});
  return state;
}

void append_transform(std::vector<stage_definition>& stages, item_transform next) {
  if (stages.empty()) stages.push_back({.name = "source", .client = nullptr});
  item_transform& last = stages.back().transform;
  if (!last) {
    last = std::move(next);
    return;
  }
  last = [first = std::move(last), next = std::move(next)](const any_value& value,
                                                           std::vector<any_value>& outputs) {
    std::vector<any_value> between;
    first(value, between);
    for (const any_value& each : between) next(each, outputs);
  };
}

}  // namespace troupe::detail

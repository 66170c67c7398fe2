// The functions behind <troupe/pipeline.hpp>.

#include "runtime/pipeline/pipeline_worker.hpp"
#include "runtime/service/calls/draining_client.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {
namespace {

// The host of a simulation outlasts its node, and has another count at each start of that.
std::shared_ptr<const pipelines::request_counts> awaited_counts(
    const service_environment& node, const pipeline_definition& definition) {
  auto counts = std::make_shared<pipelines::request_counts>(1, node.open_requests);
  const auto add = [&](const auto* part) {
    const auto* const draining = dynamic_cast<const draining_client*>(part);
    if (draining != nullptr && counts->back() != draining->awaited_calls())
      counts->push_back(draining->awaited_calls());
  };
  add(node.host.get());
  for (const stage_definition& step : definition.stages) add(step.client.get());
  return counts;
}

}  // namespace

std::shared_ptr<running_pipeline> start_pipeline(group& parent, pipeline_definition definition) {
  const auto state = std::make_shared<pipelines::pipeline_state>(std::move(definition));
  parent.add_service(bare_worker(
      state->definition().name,
      [state, node = parent.implementation()->environment(),
       delays = std::make_shared<pipelines::source_delays>()](worker_context& context) {
        return pipelines::pipeline_worker(
            {state, node.host, awaited_counts(node, state->definition()), delays}, context);
      },
      {.blocking = state->definition().blocks,
       .restarts = {.pause = std::chrono::milliseconds(10)}}));
  return state;
}

void use_letter_store(group& services, const std::shared_ptr<const letter_store>& letters) {
  *services.implementation()->environment().host->parts().letters = letters;
}

std::shared_ptr<service_client> cluster_client_by_routing_key(const service_client* client) {
  return client != nullptr ? client->by_routing_key() : nullptr;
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

#include <troupe/keeper.hpp>

#include "runtime/node/node_context.hpp"
#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/periodic_task_actor.hpp"

namespace troupe::detail {

outgoing_request inner_request(service_client& client, any_value message, time_limit max_time) {
  outgoing_request request{.content = to_any(keeper_request{std::move(message)}),
                           .deadline = deadline_after(client.now(), max_time)};
  static_cast<hosted_client&>(client).host().assign_ids(request.id, request.trace);
  request.trace.position = trace_position::untraced();
  return request;
}

std::function<void()> failure_reporter(const module_context& node, const worker_context& worker) {
  return [&failures = task_failures(*node.runtime->parts.readable_metrics, worker.path),
          path = worker.path, log = worker.log] {
    failures.Increment();
    log.error("task_failed", {{"path", path}, {"reason", text_of(std::current_exception())}});
  };
}

}  // namespace troupe::detail

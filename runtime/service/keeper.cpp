#include <troupe/keeper.hpp>

#include "runtime/service/service_client.hpp"

namespace troupe::detail {

outgoing_request inner_request(service_client& client, any_value content, time_limit max_time) {
  outgoing_request request{.content = std::move(content),
                           .deadline = deadline_after(client.now(), max_time)};
  static_cast<hosted_client&>(client).host().assign_ids(request.id, request.trace);
  request.trace.position = trace_position::untraced();
  return request;
}

}  // namespace troupe::detail

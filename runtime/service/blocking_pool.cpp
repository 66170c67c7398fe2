#include <troupe/blocking_pool.hpp>

#include "runtime/service/calls/service_client.hpp"

namespace troupe {

void blocking_pool::assign_ids(detail::outgoing_request& request) const {
  static_cast<detail::hosted_client&>(*client_).host().assign_ids(request.id, request.trace);
  request.trace.position = trace_position::untraced();  // The work belongs to no request.
}

}  // namespace troupe

#pragma once

#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

/// With Zipkin's B3, a server reports its span under the id of the client's, and a span may be reported in several
/// records. Jaeger and collectors pass that on. This gives each server an id of its own below its client, moves its
/// children along, and joins the records of one span. It may change their order.
///
/// Returns how many records without a time it has dropped, because they belong to no span.
[[nodiscard]] std::size_t separate_shared_ids(std::vector<span>& spans);

}  // namespace troupe::tracing

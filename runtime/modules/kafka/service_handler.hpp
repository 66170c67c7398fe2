#pragma once

#include "runtime/modules/kafka/partition_handler.hpp"

namespace troupe::kafka {

/// Calls a service with each record, see `kafka_handle::feed`. `traces` may be null.
[[nodiscard]] handler_factory service_handlers(detail::kafka_target target,
                                               const kafka_feed_options& options,
                                               std::shared_ptr<detail::tracer> traces);

}  // namespace troupe::kafka

#pragma once

#include <troupe/module/kafka_partitions.hpp>

namespace troupe::kafka {

/// Runs a function of the program, whose exceptions reject the record.
[[nodiscard]] error rejection_by(const std::function<void()>& convert);

/// Calls a service with each record, see `kafka_handle::feed`. `traces` may be null.
[[nodiscard]] handler_factory service_handlers(detail::kafka_target target,
                                               const kafka_feed_options& options,
                                               std::shared_ptr<detail::tracer> traces);

}  // namespace troupe::kafka

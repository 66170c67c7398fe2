#pragma once

#include <troupe/module_definition.hpp>

namespace troupe::app {

/// The module "traffic_methods": discovery and detection as the methods of messages/traffic.proto. They run the
/// handlers of the HTTP routes, so limits, the cache, the cluster and findings exist once.
[[nodiscard]] module_definition traffic_methods_module();

}  // namespace troupe::app

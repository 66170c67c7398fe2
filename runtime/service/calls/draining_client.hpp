#pragma once

#include <troupe/interface.hpp>

#include <memory>

#include "runtime/service/calls/open_request_count.hpp"

namespace troupe::detail {

/// A `service_client` whose module closes before the services of the node do. A caller that will make further calls
/// during a stop adds to the count for as long.
class draining_client : public interface {
 public:
  [[nodiscard]] virtual std::shared_ptr<open_request_count> awaited_calls() const = 0;
};

}  // namespace troupe::detail

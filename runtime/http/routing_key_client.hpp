#pragma once

#include <troupe/interface.hpp>
#include <troupe/service.hpp>

#include <memory>

namespace troupe::http {

/// A `service_client` whose service may be keyed. It lets a route reach keys without linking the cluster.
class routing_key_client : public interface {
 public:
  /// Returns a client that takes the key of each call from its routing key, if the service is keyed and this client
  /// has no key. That is not the default, because nested calls inherit a routing key that a stranger may have chosen.
  [[nodiscard]] virtual std::shared_ptr<detail::service_client> by_routing_key() const = 0;
};

}  // namespace troupe::http

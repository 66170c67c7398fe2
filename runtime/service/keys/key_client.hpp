#pragma once

#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

/// The client of all keys of a service. Its own messages go to their routing key.
[[nodiscard]] std::shared_ptr<service_client> make_key_client(std::shared_ptr<local_keys> keys);

/// The keys behind such a client, or null for any other.
[[nodiscard]] std::shared_ptr<local_keys> keys_of(const service_client& client);

/// A name that no node has used, in this start or another.
[[nodiscard]] std::string new_key_name(service_host& host);

}  // namespace troupe::detail

#pragma once

#include "runtime/service/keys/key_names.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

/// The client of all keys, which takes the key of a call from its routing key. That of one key is its `entity_cell`.
[[nodiscard]] std::shared_ptr<service_client> make_key_client(std::shared_ptr<local_keys> keys);

/// See `service_client::client_of_key`.
[[nodiscard]] std::shared_ptr<service_client> find_key_client(local_keys& keys,
                                                              std::optional<std::string>&& key);

/// Null unless `make_key_client` has made it.
[[nodiscard]] std::shared_ptr<local_keys> keys_of(const service_client& client);

/// Checks a message, and gives it the ids that it lacks. With these, it gets its turn also while the node drains.
[[nodiscard]] error prepare_message(service_host& host, request_id& id, trace_id& trace,
                                    const shared_attributes& attributes);
[[nodiscard]] error only_for_cluster();

/// A name that no key has had, on any node.
[[nodiscard]] std::string new_key_name(service_host& host, char mark = new_key_mark);

}  // namespace troupe::detail

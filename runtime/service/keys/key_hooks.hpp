#pragma once

#include "runtime/service/keys/key_cell.hpp"
#include "runtime/service/worker/handler_runner.hpp"

// Runs the constructor and the end hook of a key outside of any request. The calling thread has claimed the key, and holds no lock.

namespace troupe::detail {

/// Without a running request it assigns new ones. They are empty once the node has stopped.
[[nodiscard]] log_context ids_for_hook(service_host& host);

/// Makes the object unless the key has one. Returns the end that its constructor has brought about, if any.
[[nodiscard]] std::optional<key_end> make_object(entity_cell& cell);

/// A key with `save` has lost its object after a failure, so one is restored from `bytes`.
void run_end_hook(entity_cell& cell, const std::optional<std::string>& bytes,
                  const actor_end& event, const std::shared_ptr<task_scope>& scope);

/// Logs the current exception of the constructor or of a hook.
void log_exception(const local_keys& keys, const char* source);

}  // namespace troupe::detail

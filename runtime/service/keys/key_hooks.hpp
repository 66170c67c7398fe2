#pragma once

#include "runtime/service/keys/key_cell.hpp"
#include "runtime/service/worker/handler_runner.hpp"

// Runs the hooks of a key outside of any request. The calling thread has claimed the key, and holds no lock.

namespace troupe::detail {

/// Makes the object unless the key has one. Returns the end that its constructor or hook has brought about, if any.
[[nodiscard]] std::optional<key_end> start_object(key_cell& cell, std::uint64_t restarts,
                                                  const std::shared_ptr<task_scope>& scope,
                                                  key_timers& timers);

/// A key with `save` has lost its object after a failure, so one is restored from `bytes`.
void run_end_hook(key_cell& cell, const std::optional<std::string>& bytes, const actor_end& event,
                  const std::shared_ptr<task_scope>& scope);

/// Logs the current exception of the constructor or of a hook.
void log_exception(const local_keys& keys, const char* source);

}  // namespace troupe::detail

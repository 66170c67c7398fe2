#pragma once

#include "runtime/service/keys/local_keys.hpp"

// An actor that stays on its node watches an actor elsewhere through a *stand-in*: a cell of its own service with the name of
// that actor, which no directory lists. So the watch has the rules and the bound of any other. All functions are thread-safe.

namespace troupe::detail {

/// Returns the stand-in, which exists for as long as the watch does.
[[nodiscard]] result<std::weak_ptr<entity_cell>> watch_stand_in(entity_cell& watcher,
                                                                const std::string& service,
                                                                const std::string& key,
                                                                any_value notice);
/// Its watcher gets the notice. It runs code of the program.
void end_stand_in(entity_cell& stand_in, const key_end& end);
void unwatch_stand_ins(const entity_cell& watcher, const std::string& service,
                       const std::string& key);

}  // namespace troupe::detail

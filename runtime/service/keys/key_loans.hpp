#pragma once

#include "runtime/service/keys/local_keys.hpp"

// What a cluster does with the keys in the memory of its node. All functions are thread-safe.

namespace troupe::detail {

/// Takes the key for a turn of the cluster's own. Returns `nullopt` if it is busy: `later` then gets it on any thread,
/// after the messages that wait now. Returns `overloaded` for a new key beyond `max_keys`.
[[nodiscard]] result<std::optional<key_contents>> borrow_key(local_keys& keys,
                                                             const std::string& key,
                                                             bool ignores_limit,
                                                             key_borrower later);
/// Without bytes, the key ends. Has no effect on a key that is not lent.
void give_back_key(local_keys& keys, const std::string& key, key_contents contents, bool was_used);

/// From now on only keys that the gate accepts take messages, but those that wait still get their turns. It is
/// called under the lock. An empty one accepts none, as at the start.
void set_key_gate(local_keys& keys, key_gate gate);

/// All keys end. Loans are void, also those that wait, and the messages that wait or run get `unavailable`.
void clear_keys(local_keys& keys);

}  // namespace troupe::detail

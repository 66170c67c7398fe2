#pragma once

#include "runtime/service/keys/local_keys.hpp"

// What a cluster does with the keys in the memory of its node. All functions are thread-safe, and run no code of the program
// on the thread of its links.

namespace troupe::detail {

/// Takes the key for a turn of the cluster's own. Returns `nullopt` if it is busy: `later` then gets it on any thread,
/// after the messages that wait now. Returns `overloaded` for a new key beyond `max_keys`.
[[nodiscard]] result<std::optional<key_contents>> check_out_key(
    local_keys& keys, const std::string& key, bool ignores_limit,
    std::function<void(key_contents)> later);
/// Without bytes, the key ends. Has no effect on a key that is not checked out.
void check_in_key(local_keys& keys, const std::string& key, key_contents contents, bool was_used);

/// From now on only keys that the rule accepts take messages, but those that wait still get their turns.
void set_key_gate(local_keys& keys, key_gate::rule admits_key);

/// A key that has only watches ends.
void end_key_unless_begun(local_keys& keys, const std::string& key);

/// Calls `read` under the lock of the key, if that exists.
void inspect_key(local_keys& keys, const std::string& key,
                 const std::function<void(const key_cell&)>& read);

/// All keys end. Checkouts are void, also those that wait, and the messages that wait or run get `unavailable`.
void clear_keys(local_keys& keys);
/// The same for one key.
void clear_key(local_keys& keys, const std::string& key);

}  // namespace troupe::detail

#pragma once

#include <troupe/result.hpp>
#include <troupe/store.hpp>

namespace troupe::store {

/// Removes all earlier content from the write-ahead log of a store on SQLite, in which deleted rows would stay readable.
/// Returns false if readers or writers were in the way for its timeout.
[[nodiscard]] result<bool> empty_log(const durable_store& target);

}  // namespace troupe::store

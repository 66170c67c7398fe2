#pragma once

#include <troupe/options.hpp>
#include <troupe/sql.hpp>

// How a restore finds out that nodes run. Nothing of it outlives a process that is killed.

namespace troupe::store {

/// Marks a SQLite store as that of a running node while the result exists, also if the node has not opened
/// it. It creates nothing, and returns null if the folder of the file is not there.
[[nodiscard]] std::shared_ptr<const void> mark_presence(const store_section& settings);

/// Returns `fenced` if a node has marked the store.
[[nodiscard]] error check_absence(const store_section& settings);

/// Begins a transaction during which no node can begin to use the store. Throws `fenced` if one is connected.
void begin_alone(sql_connection& connection);

}  // namespace troupe::store

#pragma once

#include <troupe/store_watch.hpp>

// The stored side of `store_presence`. Each node has the row ":node:1:ID" in troupe_settings, with the value
// "TIME_MS NAME". The 1 is the version of this form.

namespace troupe::store {

/// Also removes the rows that are damaged, or `store_presence::max_life` old.
void write_heartbeat(sql_connection& connection, const present_node& node);
void remove_heartbeat(sql_connection& connection, const std::string& id);

}  // namespace troupe::store

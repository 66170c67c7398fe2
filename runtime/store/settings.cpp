// The keys of the section `store`.

#include <troupe/settings.hpp>

namespace troupe::detail {

std::vector<config_key> store_keys() {
  using namespace keys;
  using o = options;
  std::vector<config_key> all{
      text("store.postgresql", slot_of<&o::store, &store_section::postgresql>,
           "connection string of PostgreSQL, without a password; if it is empty, SQLite is used"),
      text("store.password_file", slot_of<&o::store, &store_section::password_file>,
           "file with the password for PostgreSQL"),
      text("store.file", slot_of<&o::store, &store_section::file>,
           "SQLite database; empty means the program's own file in ~/.local/state/troupe"),
      text("store.outbox_file", slot_of<&o::store, &store_section::outbox_file>,
           "file for writes that wait until the database is back; empty means beside store.file"),
      number("store.connections", slot_of<&o::store, &store_section::connections>, 1, 256,
             "connections to PostgreSQL"),
      time("store.timeout", slot_of<&o::store, &store_section::timeout>, 10 * ms, 60 * second,
           "time for each call to the database"),
      size("store.snapshot_bytes", slot_of<&o::store, &store_section::snapshot_bytes>, 0, 16 * gib,
           "values that are kept in memory, to be read while the database is down"),
  };
  return keys_of_module("store", std::move(all));
}

}  // namespace troupe::detail

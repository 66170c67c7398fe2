#pragma once

// The audit log within a transaction of a module, so that a change and its record are stored together or not at
// all. docs/guides/store.md is the guide. The functions throw like the connection.

#include <troupe/store.hpp>

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::store {

/// With the module "privacy", the user and the detail of a record are sealed, so that they can be erased.
struct audit_options {
  std::string id = {};  // unique in the log; empty stands for a random one
  std::size_t public_bytes =
      0;                   // So many at the start of the detail name nobody and are not sealed.
  bool seals_user = true;  // false if the user is a pseudonym or no person
};

/// Appends a record with the time of the database, and returns its sequence number. Only for the work of
/// `durable_store::transaction`. The texts must be UTF-8 without zero bytes, see `clean_text`.
std::int64_t append_audit(sql_connection& connection, audit_entry entry,
                          const audit_options& options = {});

/// What to put after FROM to search the log. Its columns include `sequence`, `time_ms` and `action`;
/// `plain_user` and `plain_detail`, which are readable; and `user_name` and `detail`, which may be seals.
[[nodiscard]] std::string unsealed_audit(sql_connection& connection);

/// Whether the text of this seal is the one that the log vouches for.
[[nodiscard]] bool is_seal_intact(sql_connection& connection, const std::string& seal);
/// Vouches for the text of a seal that the caller's transaction has changed.
void record_redaction(sql_connection& connection, const std::string& seal);

/// For a change outside of the store that must not wait for the database. The record goes into the outbox, from which a node
/// takes it within a second.
[[nodiscard]] error audit_later(const durable_store& target, audit_entry entry);

}  // namespace troupe::store

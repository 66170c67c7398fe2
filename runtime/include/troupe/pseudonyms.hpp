#pragma once

// Addresses as keyed pseudonyms, see docs/guides/privacy.md. Link troupe::pseudonyms, which needs no module.

#include <troupe/log.hpp>
#include <troupe/result.hpp>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace troupe {

struct options;
namespace store {
class sql_connection;
}  // namespace store

struct pseudonym_settings {
  std::string key_file;  // `privacy.pseudonym_key_file`
};

/// Replaces IP addresses by words such as ip-5f0c2a9e41d7b386. All spellings of an address have the same
/// pseudonym under one key. Without a key it changes nothing. Thread-safe.
class address_pseudonyms {
 public:
  /// Reads the key, if the settings name one. Returns `bad_config` if its file cannot be used.
  [[nodiscard]] static result<address_pseudonyms> load(const options& settings);
  /// The same, with a thread-safe function that gets the warning of `record_key`, once for all copies.
  [[nodiscard]] static result<address_pseudonyms> load(
      const options& settings, std::function<void(const std::string&)> warn);

  [[nodiscard]] bool is_enabled() const noexcept { return !key_.empty(); }
  /// Replaces each address in plain text or JSON. Call it before a text is stored or hashed.
  [[nodiscard]] std::string apply(std::string_view text) const;
  /// Notes in the store that this key has written to it, so that an erasure under another key says what it cannot
  /// reach. Call it in each transaction that stores pseudonyms, before it does so, also without a key.
  /// If other keys have written to the store, it warns, and appends a record to the audit log.
  void record_key(store::sql_connection& connection) const;
  /// Returns 32 secret bytes, for a module that encrypts addresses because it must read them again. They depend only
  /// on the key and on `purpose`, such as a table and its version, and reveal neither. Empty without a key.
  [[nodiscard]] std::string derive_key(std::string_view purpose) const;

 private:
  struct warning;

  std::string key_;
  std::shared_ptr<warning> warning_;
};

/// For `address_pseudonyms::load` in a node: logs the warning as `pseudonym_key_differs`.
[[nodiscard]] std::function<void(const std::string&)> key_warning_in(const logger& log);

}  // namespace troupe

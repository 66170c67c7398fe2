#pragma once

#include "actors/apps/discovery/ingest/logs/json_entries.hpp"

namespace troupe::logs {

/// Whether two names differ at most in case, in their Unicode form, or in spaces and a period around them.
[[nodiscard]] bool is_same_sender(std::string_view a, std::string_view b);

/// A key of JSON that has one value in the sample, and may name the other sender later.
struct awaited_key {
  std::string name;
  std::string value;
  bool is_named = false;  // Its name says that it has senders, as "from" does.
  bool is_in_all_entries = false;
};

/// Gives the messages of a JSON file their directions if its sample shows only one sender.
class late_sender {
 public:
  explicit late_sender(std::vector<awaited_key> keys);

  /// The key that has the senders. It is empty until one shows a message of the server.
  [[nodiscard]] const std::string& key() const { return chosen_.name; }
  /// Chooses the key of a member if its value is a second sender. `is_new_name` says that the sample lacks the
  /// key, and that it is named like one of senders.
  void observe(const json_member& member, bool is_new_name);
  /// Returns `nullopt` if a value of `key()` is neither of the two senders.
  [[nodiscard]] std::optional<direction> direction_of(std::string_view sender) const;
  /// Whether the member is known to have no other meaning than that of its sender.
  [[nodiscard]] bool explains(const json_member& member) const;
  /// Whether the words of the key say the opposite of its directions, since that showed too late.
  [[nodiscard]] bool is_swapped() const;

 private:
  void choose_key(const json_member& member, bool is_new_name);

  std::vector<awaited_key> keys_;
  awaited_key chosen_;
  std::string second_;  // the sender that the sample lacks, once it has come
  direction first_ = direction::client_to_server;  // of the sender that the sample has
};

}  // namespace troupe::logs

#pragma once

#include <set>

#include "actors/apps/discovery/ingest/logs/csv_layout.hpp"
#include "actors/apps/discovery/ingest/logs/json_entries.hpp"
#include "actors/apps/discovery/ingest/logs/late_sender.hpp"

namespace troupe::logs {

/// A key whose values are messages.
struct json_data_key {
  std::string name;
  csv_notation notation = {};
  std::optional<direction> dir = {};  // if the name says it, as "request" does
  bool is_named = false;              // The name says that these are bytes, or the user does.
  std::size_t values = 0;             // in the sample
  std::size_t distinct_bytes = 0;

  /// Returns no bytes unless the whole value can be read.
  [[nodiscard]] byte_string parse(const json_member& member) const;
};

/// A key that says something about the messages beside it.
struct json_side_key {
  std::string name = {};                 // empty if there is no such key
  std::vector<std::string> values = {};  // of the sample
};

/// Which key of a JSON file has what. Keys count by their own name, wherever they stand.
struct json_layout {
  std::vector<json_data_key> data = {};  // one, or one for each direction
  bool takes_any_key = false;            // The keys are the names of the messages.
  bool awaits_other_side = false;        // The only key names a direction, so the other may follow.
  json_side_key time = {};
  json_side_key sender = {};
  bool awaits_sender = false;  // Nothing in the sample gives directions.
  std::vector<awaited_key> awaited_keys = {};
  json_side_key flow = {};
  json_side_key can_id = {};
  json_side_key length = {};
  int id_base = 16;
  std::set<std::string> sample_keys = {};
  std::vector<bad_line> doubts = {};

  /// Returns null unless the member is meant to be a message.
  [[nodiscard]] const json_data_key* data_key_of(const json_member& member) const;
  [[nodiscard]] bool is_side_key(std::string_view key) const;
  /// Adds the member's key to `data` if it is the awaited one. Returns whether it is.
  bool adopt_other_side(const json_member& member);
  /// Says that this key has bytes too.
  [[nodiscard]] std::string rival_text(const std::string& key) const;
};

/// Whether a key such as "id" or "sha256" has something else than messages, however it looks.
[[nodiscard]] bool names_other_than_data(std::string_view key);

/// Whether a key such as "from" or "dir" says who sent a message.
[[nodiscard]] bool names_sender(std::string_view key);

/// Returns `nullopt` unless the values of some key are nothing but bytes.
[[nodiscard]] std::optional<json_layout> find_json_layout(std::span<const json_entry> sample,
                                                          const parser_options& options);

}  // namespace troupe::logs

#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"
#include "actors/files/json_reader.hpp"

namespace troupe::logs {

/// A string, a number, a boolean or an array of bytes. The items of an array have the array's key, and those of
/// an array in an array have their index behind it, as in "rows[2]".
struct json_member {
  enum class kind : std::uint8_t { text, number, bytes, boolean };

  std::string key;
  std::string value;  // For `bytes`, these are the bytes themselves.
  kind type = kind::text;
  std::uint64_t line = 0;
  std::uint64_t object = 0;  // the same for the members of one object
};

/// The members of a value at the top or of an item of an array, with those of the objects within it. A very
/// long entry comes in parts.
using json_entry = std::vector<json_member>;

/// Turns JSON values into flat entries. It takes its text in pieces of any size and builds no tree, so a document
/// may be larger than the memory.
class json_entries {
 public:
  explicit json_entries(std::uint64_t first_line = 1) : line_(first_line) {
    reader_.restart(first_line);
  }

  /// Does nothing after an error.
  void add(std::string_view text);
  /// Ends the entries that are still open.
  void finish();
  [[nodiscard]] std::vector<json_entry> take_entries() { return std::exchange(entries_, {}); }

  [[nodiscard]] const std::optional<bad_line>& error() const { return error_; }
  /// Whether the error is one of size or depth, so that the text may be valid JSON.
  [[nodiscard]] bool is_over_limit() const { return is_over_limit_; }
  [[nodiscard]] bool is_within_value() const { return !containers_.empty(); }
  /// Whether a value had a line end in it, which JSON lines do not have.
  [[nodiscard]] bool spans_lines() const { return spans_lines_; }
  /// The number of values at the top that have begun.
  [[nodiscard]] std::uint64_t top_values() const { return top_values_; }
  [[nodiscard]] std::uint64_t line() const { return line_; }

 private:
  struct container {
    bool is_object = false;
    bool is_entry = false;
    bool is_tuple = false;  // an array in an array
    std::string key = {};   // of the array, or of the object's latest member
    std::uint64_t object = 0;
    std::size_t items = 0;
    bool may_be_bytes = false;
    std::string held_items = {};  // while they may be bytes, each with a space behind it
    json_member::kind held_type = json_member::kind::number;
    std::uint64_t line = 0;
  };

  void add_token(const ingest::json_token& token);
  void add_scalar(std::string value, json_member::kind type);
  void add_item(std::string value, json_member::kind type, std::uint64_t line);
  void add_member(json_member member);
  void release_items();
  void open(bool is_object);
  void close();
  void emit(json_entry& entry);
  void fail_at_size_limit();

  ingest::json_reader reader_;
  std::vector<container> containers_;
  std::vector<json_entry> open_entries_;
  std::vector<json_entry> entries_;
  std::size_t open_bytes_ = 0;  // about the memory of `open_entries_`
  bool spans_lines_ = false;
  bool is_over_limit_ = false;
  std::uint64_t line_;
  std::uint64_t objects_ = 0;
  std::uint64_t top_values_ = 0;
  std::optional<bad_line> error_;
};

}  // namespace troupe::logs

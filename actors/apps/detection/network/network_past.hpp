#pragma once

#include <array>
#include <charconv>
#include <span>
#include <string>
#include <vector>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Each group of rows has its own limit, so that visitors or a scan cannot displace the home network.
enum class past_group : std::uint8_t { home, outside, names, attempts, signs };

struct past_limit {
  std::string_view suffix;  // of the input's name in the store
  std::size_t max_rows;
};
inline constexpr std::array<past_limit, 5> past_limits{{{"", 100'000},
                                                        {"#outside", 50'000},
                                                        {"#names", 50'000},
                                                        {"#attempts", 10'000},
                                                        {"#signs", 20'000}}};
[[nodiscard]] constexpr const past_limit& limit_of(past_group group) {
  return past_limits.at(static_cast<std::size_t>(group));
}

/// A host, a path, a host's domain or a sign as text.
struct past_row {
  /// Further facts need no new format, because a reader skips those that it does not know. Format 1 has only
  /// hosts and served paths, and only the first value of a fact.
  static constexpr std::int64_t latest_format = 2;
  static constexpr std::string_view domain_prefix = "domain/";
  static constexpr std::string_view sign_prefix = "sign/";

  std::string host = {};
  std::string peer = {};
  // Empty for a host, the IP protocol and the port for a path ("6/443"), or else a prefix and a hash.
  std::string service = {};
  std::string facts = {};  // "_name=value _name=value,value"
  std::int64_t format = latest_format;
  past_group group = past_group::home;
};

/// The part of a pipeline's tables that outlasts it. Of two rows about the same thing, the later holds.
struct network_past {
  std::vector<past_row> rows = {};
  std::uint64_t records = 0;  // that the pipeline had measured
  bool is_replayed = false;   // The latest records will come again, and must not count twice.
};

/// Is the same in every process and release, unlike `table_key` and `std::hash`.
[[nodiscard]] std::uint64_t stable_hash(std::string_view text);

/// Puts an underscore before a word of the format. An export or erasure of a user who is called `monitor` or `nan`
/// searches for whole words, and so passes it by.
[[nodiscard]] std::string own_word(std::string_view word);
/// Undoes `own_word`, and leaves a word without the underscore, as in format 1, as it is.
[[nodiscard]] std::string_view bare_word(std::string_view word);

/// Writes or reads the facts of a row, so that one function `keep` of each state lists them for both.
/// Reading leaves a value as it is if the row lacks it.
class past_facts {
 public:
  static constexpr std::size_t max_list_values = 400;
  /// A number that, unlike a count, may be negative or infinite.
  struct any_number {
    float& value;
  };

  past_facts() = default;
  /// Reads. `text` must outlive it.
  explicit past_facts(std::string_view text, bool is_replayed = false);

  template <class... Values>
  void operator()(std::string_view name, Values&&... values) {
    if (begin(name)) (item(values), ...);
  }
  /// Whether the row has this fact or, when writing, `is_set`.
  [[nodiscard]] bool has(std::string_view name, bool is_set) const;
  [[nodiscard]] bool is_reading() const { return is_reading_; }
  [[nodiscard]] bool is_replayed() const { return is_replayed_; }
  [[nodiscard]] bool is_intact() const { return is_intact_; }
  [[nodiscard]] const std::string& text() const { return written_; }

 private:
  [[nodiscard]] bool begin(std::string_view name);
  void write(std::string_view value);
  [[nodiscard]] std::optional<std::string_view> next();
  template <class Number>
  void number(Number& value);

  void item(float& count);
  void item(any_number amount);
  void item(std::uint64_t& value);
  void item(std::uint16_t& value);
  void item(std::uint8_t& value);
  void item(bool& value);
  void item(traffic_time& time);
  void item(std::string& value);
  void item(std::vector<std::uint64_t>& list);  // only as the last value of a fact
  template <class Value, std::size_t Size>
  void item(std::span<Value, Size> values) {
    for (Value& each : values) item(each);
  }

  bool is_reading_ = false;
  bool is_replayed_ = false;
  bool is_intact_ = true;
  std::string written_;
  bool is_first_value_ = true;
  std::vector<std::pair<std::string_view, std::string_view>> facts_;
  std::optional<std::string_view> unread_;  // of the current fact
};

/// Returns false unless all of the text is one number.
template <class Number>
[[nodiscard]] bool read_whole_number(std::string_view text, Number& out, auto... base) {
  const auto parsed = std::from_chars(text.begin(), text.end(), out, base...);
  return parsed.ec == std::errc{} && parsed.ptr == text.end();
}

}  // namespace troupe::detection

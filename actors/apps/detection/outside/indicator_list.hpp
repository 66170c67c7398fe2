#pragma once

#include <memory>
#include <vector>

#include "actors/apps/detection/outside/indicator_table.hpp"
#include "actors/apps/packets/tally.hpp"

namespace troupe::detection {

/// What one file says: its entries, its exceptions, and what was left out of it. Fill it, call `seal`, and then
/// read it from any thread. `text` is always how the file has an entry, for messages.
class indicator_list {
 public:
  using line_number = indicator_table::line_number;
  static constexpr std::size_t max_entries = 10'000'000;
  static constexpr std::size_t min_feed_entries = 10'000;
  static constexpr std::string_view too_many = "a list has at most 10,000,000 entries; divide it";

  explicit indicator_list(std::string name) : name_(std::move(name)) {}

  /// Adds the entry, or counts why it cannot be used.
  void add(const result<indicator>& entry, std::string_view text, line_number line);
  /// The same for what must match no entry of any list.
  void add_exception(const result<indicator>& entry, std::string_view text, line_number line);
  /// Counts what cannot be used.
  void skip(std::string_view reason, std::string_view text, line_number line);
  /// Counts what the author does not want to be detected.
  void skip_on_purpose(std::string_view reason, std::string_view text, line_number line);
  /// Takes back the entries and exceptions of that line.
  void remove_line(line_number line) { removed_lines_.insert(line); }
  /// Says where the file may mean something else than what was read. The first few are kept.
  void add_doubt(std::string sentence);
  void describe_columns(std::string sentence) { columns_ = std::move(sentence); }
  void seal();

  [[nodiscard]] const indicator_table& entries() const { return entries_; }
  [[nodiscard]] const indicator_table& exceptions() const { return exceptions_; }

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  /// Whether it has no entry, no exception, and withdraws nothing either.
  [[nodiscard]] bool is_blank() const { return size() + exceptions_.size() == 0 && !withdraws_; }
  /// Whether it is too long for anybody to have checked its entries against this network.
  [[nodiscard]] bool is_feed() const { return size() >= min_feed_entries; }
  /// Which columns were used and which were left; empty unless it is a table.
  [[nodiscard]] const std::string& columns() const { return columns_; }
  /// One sentence for each reason to skip entries, with their number and the first of them, and the doubts.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  void add_to(indicator_table& table, const result<indicator>& entry, std::string_view text,
              line_number line);

  std::string name_;
  indicator_table entries_;
  indicator_table exceptions_;
  std::set<line_number> removed_lines_;  // until `seal`
  bool withdraws_ = false;
  ingest::tally skipped_;
  std::vector<std::string> doubts_;
  std::string columns_;
};

using indicator_lists = std::vector<std::shared_ptr<const indicator_list>>;

}  // namespace troupe::detection

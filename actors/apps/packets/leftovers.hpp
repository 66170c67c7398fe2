#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace troupe::ingest {

/// A column, key, word or mark that a reader did not understand, over its whole input.
struct left_part {
  static constexpr std::size_t max_values = 8;

  struct value {
    std::string text;  // its first 64 bytes
    std::size_t hash = 0;
    std::uint64_t first_line = 0;
    std::uint64_t count = 0;
  };

  std::string_view kind;
  std::string name;                // empty for all those past the limit of names
  std::vector<value> values = {};  // the first different ones; never empty
  bool has_more_values = false;    // The counts of `values` have ended then.
  std::uint64_t count = 0;
  std::uint64_t bytes = 0;

  [[nodiscard]] std::uint64_t first_line() const { return values.front().first_line; }
  /// Whether it has several values, or only some of so many entries have it.
  [[nodiscard]] bool varies(std::uint64_t entries) const {
    return values.size() > 1 || count < entries;
  }
};

/// The account of what a reader leaves of the entries that it uses; a `tally` has the entries that it skips. The
/// readers of logs, JSON, flow records and lists add each such part of their whole input, and evaluate the counts
/// at its end. What they report thus does not depend on where a part stands. Its memory is bounded.
class leftovers {
 public:
  explicit leftovers(std::size_t max_names = 1024) : max_names_(max_names) {}

  /// `kind` says in the plural what such parts are, and must outlive the account.
  left_part& add(std::string_view kind, std::string_view name, std::string_view value,
                 std::uint64_t line);

  /// In the order of their first lines.
  [[nodiscard]] const std::vector<left_part>& parts() const { return parts_; }

  template <class Test>
  [[nodiscard]] std::vector<const left_part*> select(std::string_view kind, Test test) const {
    std::vector<const left_part*> selected;
    for (const left_part& part : parts_)
      if (part.kind == kind && test(part)) selected.push_back(&part);
    return selected;
  }

  /// Returns `describe_parts` of those of this kind that vary among so many entries. By default these are all.
  [[nodiscard]] std::string describe(std::string_view kind,
                                     std::uint64_t entries = UINT64_MAX) const;

 private:
  [[nodiscard]] left_part* find(std::string_view kind, std::string_view name);

  std::size_t max_names_;
  std::vector<left_part> parts_;
  std::unordered_multimap<std::size_t, std::size_t> indices_;  // by the hash of the name
};

/// Returns a sentence such as `KIND: "rssi" (line 3, 12 x)`, or an empty text without parts. It names the most
/// frequent parts first, and shows no values, since they may be personal.
[[nodiscard]] std::string describe_parts(std::vector<const left_part*> parts);

}  // namespace troupe::ingest

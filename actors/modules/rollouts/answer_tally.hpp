#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

// What the answers of the versions look like. The sum of tallies does not depend on their order, so it is the
// same however the calls were divided between nodes. See docs/decisions/0062-few-keys-are-cross-checked.md.

namespace troupe::rollouts {

/// Its bins are the leading bits of a float. They begin with three digits, and merge in pairs when there are
/// too many, so it needs no range in advance.
struct value_histogram {
  static constexpr std::size_t max_bins = 64;
  static constexpr std::uint32_t max_shift = 20;

  std::uint32_t shift = 0;  // how often the bins were merged
  std::map<std::uint32_t, std::uint64_t> bins = {};

  /// `value` is no NaN.
  void add(double value);
  void add(const value_histogram& other);
  void coarsen(std::uint32_t min_shift);
  [[nodiscard]] double lower_edge(std::uint32_t bin) const noexcept;

  friend bool operator==(const value_histogram&, const value_histogram&) = default;
};

// The keys of `field_counts::measures`.
inline constexpr const char* items_measure = "a length";
inline constexpr const char* number_measure = "a value";
inline constexpr const char* first_number_measure = "a first value";
inline constexpr const char* bytes_measure = "a size in bytes";

using label_counts = std::map<std::string, std::uint64_t>;

/// All numbers count answers. The values of a list depend on each other, so a random one stands for them.
struct field_counts {
  std::uint64_t present = 0;
  std::uint64_t with_nulls = 0;  // NaN and infinity count as null.
  std::uint64_t only_nulls = 0;
  label_counts types = {};
  label_counts classes = {};  // true, false, and 64 groups of texts by their hash
  std::map<std::string, value_histogram> measures = {};

  void add(const field_counts& other);

  friend bool operator==(const field_counts&, const field_counts&) = default;
};

/// The fields of one answer, by paths such as "items[].price". That of the whole answer is empty.
using answer_profile = std::map<std::string, field_counts>;

struct answer_tally {
  static constexpr std::size_t max_fields = 64;

  // By path and arm. The outermost fields stay, and of these the first in the alphabet.
  std::map<std::string, std::vector<field_counts>> fields = {};
  bool has_more_fields = false;

  void add(std::size_t arm, const answer_profile& answer);
  void add(const answer_tally& other);
  /// All its numbers are 0 if the arm has never had the field.
  [[nodiscard]] const field_counts& counts(const std::string& path, std::size_t arm) const;
  [[nodiscard]] std::uint64_t answers(std::size_t arm) const { return counts({}, arm).present; }

  friend bool operator==(const answer_tally&, const answer_tally&) = default;
};

/// Whether the path is one of these, or lies within one.
[[nodiscard]] bool is_within_fields(const std::string& path,
                                    const std::vector<std::string>& fields);

}  // namespace troupe::rollouts

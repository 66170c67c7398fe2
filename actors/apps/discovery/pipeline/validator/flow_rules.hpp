#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::validator {

/// Checks that counters continue within each flow and direction. A counter wraps around at its
/// width and may restart with the smallest value seen. It may jump forward by up to
/// `max_steps_forward` steps, because messages were lost or not captured. It may repeat or go back
/// by up to `max_steps_back` steps, because messages were sent again or overtook each other.
class counter_rules {
 public:
  static constexpr std::uint64_t max_steps_forward = 1'024;
  static constexpr std::uint64_t max_steps_back = 16;

  /// Takes the next value of a counter. Returns why it does not continue the counter, or an empty
  /// string.
  [[nodiscard]] std::string check_next(const field& counter, const message& message,
                                       std::uint64_t value, std::size_t width);

 private:
  // The last value by field and by flow * 2 + direction.
  std::map<std::pair<const field*, std::uint64_t>, std::uint64_t> last_;
};

/// Checks that message types follow each other as in the messages that the format was inferred
/// from. After a type whose successors are not all known yet (see `chance_of_new`), any type is
/// accepted.
class state_rules {
 public:
  explicit state_rules(const format& format);

  /// Takes the type of the next message of a flow. Returns an error text if this type never
  /// followed the previous one, otherwise an empty string.
  [[nodiscard]] std::string check_next(std::uint32_t flow, std::uint32_t type);

 private:
  const format& format_;
  std::unordered_map<std::uint32_t, std::set<std::uint32_t>> closed_;  // known successors by type
  std::unordered_map<std::uint32_t, std::uint32_t> last_;              // last type by flow
};

}  // namespace troupe::validator

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::validator {

/// Rules that all message types have in common, so that messages of an unknown type must keep them
/// too:
///
/// - the values of each keyword, if no new ones are expected, although new combinations may be;
///   otherwise, for keywords that are words, their shapes (a number, a command in capitals)
/// - bytes that are the same in every type
/// - a number near the start that gives the size of the message
///
/// The last two are found in the fields of fixed size at the beginning of each type.
class common_rules {
 public:
  /// A number gives the size of messages if it does so in the types of this fraction of them.
  static constexpr double min_size_field_ratio = 0.5;
  /// No new value or shape is expected if `chance_of_unseen` is below this.
  static constexpr double closed_keyword_threshold = 0.01;

  explicit common_rules(const format& format);

  /// Returns which byte differs from all message types, or an empty string.
  [[nodiscard]] std::string wrong_constant(std::span<const std::uint8_t> message) const;

  /// Returns which keyword has a value that no message type has, or an empty string.
  [[nodiscard]] std::string wrong_keyword(std::span<const std::uint8_t> message,
                                          direction dir) const;

  /// Returns which keyword has a shape that no message type has, or an empty string.
  [[nodiscard]] std::string wrong_shape(std::span<const std::uint8_t> message, direction dir) const;

  /// Returns why the size of the message does not match its length field, or an empty string.
  [[nodiscard]] std::string wrong_size(std::span<const std::uint8_t> message) const;

 private:
  /// size of the message == unit * value + bias
  struct size_field {
    std::uint32_t offset = 0;
    std::uint32_t width = 0;
    byte_order order = byte_order::big;
    std::uint32_t unit = 1;
    std::int64_t bias = 0;

    friend auto operator<=>(const size_field&, const size_field&) = default;
  };

  [[nodiscard]] std::string rejection_reason(std::span<const std::uint8_t> message, direction dir,
                                             bool by_shape) const;
  void learn_constants(const format& format);
  void learn_keywords(const format& format);
  void learn_size(const format& format);
  static std::map<std::uint32_t, char> constants_of(const message_type& type);

  /// A keyword with all its values, or with all their shapes.
  struct closed_keyword {
    keyword definition;
    bool by_shape = false;
    std::set<std::string> values;
  };

  std::vector<closed_keyword> keywords_;
  std::map<std::uint32_t, char> constants_;  // by offset
  std::optional<size_field> size_;
};

}  // namespace troupe::validator

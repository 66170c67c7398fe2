#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::validator {

/// Checks whether a message ends like the messages that the format was inferred from: by its last
/// bytes, by its size, and, for text, by having only text bytes. Compares it with the messages of
/// its type and with all messages. If the last elements of a type take any number of bytes, only
/// these rules detect that the end of a message is missing.
class end_rules {
 public:
  /// A property becomes a rule if the probability that the next message breaks it is below this
  /// (see `chance_of_unseen`).
  static constexpr double certain_threshold = 0.02;

  /// Returns whether a property is certain enough to be a rule: `seen_once` of its values occurred
  /// in exactly one of `total` messages.
  [[nodiscard]] static bool is_certain(std::uint64_t seen_once, std::uint64_t total) noexcept;

  /// `format` must outlive this object.
  explicit end_rules(const format& format);

  /// Returns why a message of this type cannot end like this; empty if it can.
  [[nodiscard]] std::string rejection_reason(std::uint32_t type,
                                             std::span<const std::uint8_t> message) const;

  /// Does the same for a message of an unknown type.
  [[nodiscard]] std::string rejection_reason(std::span<const std::uint8_t> message) const;

 private:
  /// Says which properties are certain enough to be rules.
  struct rules {
    const message_ends* ends = nullptr;
    bool last_byte = false;
    bool last_two = false;
    bool sizes = false;
    bool bounds = false;
    bool step = false;
    bool only_text = false;
  };

  static rules rules_from(const message_ends& ends, bool has_explicit_size);
  static std::string rejection_reason(const rules& known, std::span<const std::uint8_t> message);

  rules format_rules_;
  std::vector<rules> type_rules_;
};

}  // namespace troupe::validator

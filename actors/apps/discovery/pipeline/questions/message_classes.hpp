#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::questions {

/// A message, and the state in which it was sent.
struct stated_message {
  std::span<const std::uint8_t> bytes;
  std::size_t state = 0;
};

/// Some bits of a byte, or the size of a message, and the values that they have in a class.
struct class_clause {
  std::uint32_t offset = 0;
  std::uint8_t mask = 0;  // 0 stands for the size
  std::vector<std::size_t> values = {};

  /// A message that ends before the byte gets a value that no byte has.
  [[nodiscard]] std::size_t value_in(std::span<const std::uint8_t> bytes) const;
  /// Returns for example "byte 1 & 0x07 is 0x04 or 0x05".
  [[nodiscard]] std::string text() const;

  friend bool operator==(const class_clause&, const class_clause&) = default;
};

/// Messages that say the same thing at different times, such as one page of a report.
struct message_class {
  std::vector<std::uint32_t> members;  // in the order of time
  std::vector<class_clause> clauses = {};

  friend bool operator==(const message_class&, const message_class&) = default;
};

/// Returns the messages of each size that several states have.
[[nodiscard]] std::vector<message_class> classes_by_size(std::span<const stated_message> messages);

/// Serves recordings that repeat each other but for a few messages, as the dumps of a memory do. Each message that
/// several states have is a class without clauses. Each of the others forms a class with those that differ in at most 4 bytes.
/// There are no classes unless such messages exist, and are at most 16 and a fifth of the different messages.
[[nodiscard]] std::vector<message_class> classes_of_twins(std::span<const stated_message> messages);

enum class division_aim : std::uint8_t {
  like_messages,  // each message is as like its predecessor as possible
  steady_states  // as many bytes as possible stand still within each state, and differ between states
};

/// Divides each class by the bits among the first 32 bytes that serve the aim best.
/// A class stays whole if none does. Parts that only one state has are left out.
[[nodiscard]] std::vector<message_class> divide_classes(std::span<const message_class> classes,
                                                        std::span<const stated_message> messages,
                                                        division_aim aim);

}  // namespace troupe::questions

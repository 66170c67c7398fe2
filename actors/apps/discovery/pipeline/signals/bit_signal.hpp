#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::signals {

inline constexpr std::uint32_t max_message_bytes = 64;  // as in CAN FD

using payload = std::span<const std::uint8_t>;

/// Bits of a message by their number in a DBC file: 0 is the lowest bit of byte 0, 15 the highest of byte 1.
using bit_set = std::bitset<std::size_t{8} * max_message_bytes>;

/// Adjacent bits that form a number. Big-endian positions count from the highest bit of byte 0, and `first`
/// is the highest bit of the number. Little-endian ones count from the lowest, and `first` is its lowest.
struct bit_range {
  std::uint32_t first = 0;
  std::uint32_t length = 1;  // 1 to 64
  byte_order order = byte_order::big;

  [[nodiscard]] std::uint32_t first_byte() const { return first / 8; }
  [[nodiscard]] std::uint32_t end_byte() const { return (first + length + 7) / 8; }
  [[nodiscard]] bool is_whole_bytes() const { return first % 8 == 0 && length % 8 == 0; }

  friend bool operator==(const bit_range&, const bit_range&) = default;
};

/// Turns a position into the number of its bit, and back.
[[nodiscard]] constexpr std::uint32_t bit_number(std::uint32_t position, byte_order order) {
  return order == byte_order::big ? position ^ 7U : position;
}

/// The range must end within `max_message_bytes`.
[[nodiscard]] bit_set bits_of(const bit_range& range);

/// The range must end within the message.
[[nodiscard]] std::uint64_t read_bits(payload message, const bit_range& range);

/// Reads the lowest `length` bits as two's complement.
[[nodiscard]] constexpr std::int64_t sign_extended(std::uint64_t value, std::uint32_t length) {
  return static_cast<std::int64_t>(value << (64 - length)) >> (64 - length);
}

enum class signal_kind : std::uint8_t { number, flag, counter, checksum, multiplexer };

[[nodiscard]] std::string_view to_string(signal_kind kind);

/// A value at any bit of a message.
struct bit_signal {
  std::string name = {};
  bit_range bits = {};
  bool is_signed = false;
  bool is_float = false;  // IEEE 754, of 32 or 64 bits
  signal_kind kind = signal_kind::number;
  std::optional<std::uint32_t> page = {};  // It is only there if the multiplexer has this value.
  double factor = 1;
  double bias = 0;
  std::string unit = {};
  bool is_stated = false;  // by the user, and not inferred

  friend bool operator==(const bit_signal&, const bit_signal&) = default;
};

/// Returns the value with factor and bias. The signal must end within the message.
[[nodiscard]] double read_value(payload message, const bit_signal& source);

/// Returns "3|10@0+", as a DBC file has it.
[[nodiscard]] std::string bits_text(const bit_signal& source);

/// Returns "M" for a multiplexer, "m3" for a signal on its page 3, and else "".
[[nodiscard]] std::string page_text(const bit_signal& source);

/// Reads the texts of `bits_text` and `page_text`. Returns `nullopt` if one is wrong, or if the signal
/// ends behind `max_message_bytes`.
[[nodiscard]] std::optional<bit_signal> parse_position(std::string_view bits,
                                                       std::string_view page);

/// Whether one message can have both, and they have a bit in common.
[[nodiscard]] bool collide(const bit_signal& left, const bit_signal& right);

/// The signals of the messages of one size. At most one is a multiplexer.
struct signal_layout {
  std::uint32_t size_bytes = 0;
  std::vector<bit_signal> signals = {};
  std::vector<std::uint32_t> pages =
      {};  // the values of the multiplexer that were seen, at most 256

  /// Returns null if there is none.
  [[nodiscard]] const bit_signal* multiplexer() const;
  /// Whether the message has the size of the layout and the page of the signal.
  [[nodiscard]] bool carries(payload message, const bit_signal& source) const;
};

}  // namespace troupe::signals

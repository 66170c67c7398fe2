#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::detection {

/// Takes fields from the front of some bytes. Beyond their end, it gives zeros and shorter texts.
class field_cursor {
 public:
  explicit field_cursor(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t count) {
    is_cut_ |= count > rest_.size();
    const std::string_view part = rest_.substr(0, count);
    rest_.remove_prefix(part.size());
    return part;
  }
  /// Big-endian.
  std::uint64_t number(std::size_t width) {
    std::uint64_t value = 0;
    for (const char byte : take(width)) value = value << 8U | static_cast<std::uint8_t>(byte);
    return value;
  }
  /// The bytes behind a length of this width.
  std::string_view counted(std::size_t width) { return take(number(width)); }

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool is_cut() const { return is_cut_; }

 private:
  std::string_view rest_;
  bool is_cut_ = false;
};

}  // namespace troupe::detection

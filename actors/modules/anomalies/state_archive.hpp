#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include <troupe/result.hpp>

namespace troupe::anomalies {

/// Writes or reads learned state, so that one function `transfer` of a class lists its fields for both
/// directions. The bytes are a tag of four letters, a version, the fields in little-endian order, and a
/// checksum of all that. Whoever changes a list of fields raises the version.
class state_archive {
 public:
  [[nodiscard]] static state_archive for_writing(std::string_view tag);
  /// Checks the tag, the checksum and the version. The archive refers to `bytes`.
  [[nodiscard]] static result<state_archive> for_reading(std::string_view tag,
                                                         std::string_view bytes);

  template <class... Fields>
  void operator()(Fields&... fields) {
    (field(fields), ...);
  }

  /// States what must hold for the fields to be used safely, such as the range of an index.
  void require(bool condition) { is_valid_ = is_valid_ && condition; }

  /// Ends the writing.
  [[nodiscard]] std::string bytes() &&;
  /// Ends the reading. It is an error if bytes were missing or left, or a requirement did not hold.
  [[nodiscard]] error finish() const;

 private:
  template <class Number>
    requires std::is_arithmetic_v<Number>
  void field(Number& number) {
    copy(&number, sizeof number);
  }
  template <class Item, std::size_t Size>
  void field(std::array<Item, Size>& items) {
    for (Item& item : items) field(item);
  }
  template <class Part>
    requires std::is_class_v<Part>
  void field(Part& part) {
    part.transfer(*this);
  }
  void field(bool& flag);
  void copy(void* address, std::size_t size);

  bool is_reading_ = false;
  bool is_valid_ = true;
  std::string written_;
  std::string_view unread_;
};

/// Returns a hash of 64 bits that is the same on every machine.
[[nodiscard]] std::uint64_t checksum_of(std::string_view bytes) noexcept;

}  // namespace troupe::anomalies

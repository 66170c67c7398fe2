#pragma once

#include <array>
#include <span>

#include <troupe/discovery/checksum.hpp>
#include "actors/apps/discovery/ingest/frames/framing.hpp"

namespace troupe::frames {

/// A checksum that is computed byte by byte, so that one pass tries every end of a frame.
class running_checksum {
 public:
  running_checksum(std::size_t index, std::string_view name, const checksum_relation& rule,
                   bool is_common);

  [[nodiscard]] std::size_t index() const { return index_; }  // in `running_checksums()`
  [[nodiscard]] std::string_view name() const { return name_; }
  [[nodiscard]] bool is_xor() const {
    return rule_.kind == checksum_relation::algorithm::exclusive_or;
  }
  [[nodiscard]] std::size_t width() const { return rule_.bits / 8; }
  /// Whether serial devices use it often. Only these are sought where nothing else shows the frames.
  [[nodiscard]] bool is_common() const { return is_common_; }

  /// Sets `values[i]` to the checksum of the first `i + 1` bytes. `values` must be as long as `bytes`.
  void of_prefixes(std::string_view bytes, std::span<std::uint32_t> values) const;
  [[nodiscard]] std::uint32_t of(std::string_view bytes) const;

 private:
  template <class Sink>
  void run(std::string_view bytes, Sink sink) const;

  std::size_t index_;
  std::string_view name_;
  checksum_relation rule_;
  std::uint32_t reflected_init_;
  bool is_common_;
  std::array<std::uint32_t, 256> table_{};  // of a CRC
};

/// The sums and CRCs that can confirm a frame.
[[nodiscard]] std::span<const running_checksum> running_checksums();

[[nodiscard]] inline std::uint32_t read_unsigned(std::string_view bytes, bool little_endian) {
  std::uint32_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    value =
        value << 8U | static_cast<std::uint8_t>(bytes[little_endian ? bytes.size() - 1 - i : i]);
  return value;
}

[[nodiscard]] std::string unescaped(std::string_view frame, escaping escape);

/// Tests frames for one checksum.
class frame_check {
 public:
  /// Throws if the algorithm is not among `running_checksums()`.
  frame_check(const checksum_field& field, escaping escape);
  frame_check(const checksum_field& field, const running_checksum& algorithm)
      : field_(field), algorithm_(&algorithm) {}

  [[nodiscard]] std::size_t bits() const { return 8 * algorithm_->width(); }
  /// Returns the checksum of a frame if it holds. Zeros alone satisfy most checksums, and do not count.
  [[nodiscard]] std::optional<std::uint32_t> value(std::string_view frame) const;
  [[nodiscard]] bool holds(std::string_view frame) const { return value(frame).has_value(); }
  /// Returns the size of the first frame at the beginning of `bytes`, or 0.
  [[nodiscard]] std::size_t first_end(std::string_view bytes) const;

  /// Returns the size of the longest one, or 0.
  [[nodiscard]] std::size_t last_end(std::string_view bytes) const;

  /// Returns the sizes of all.
  [[nodiscard]] std::vector<std::size_t> all_ends(std::string_view bytes) const;

  /// These find no longer frame. One of Modbus RTU has up to 256 bytes.
  static constexpr std::size_t max_sought_bytes = 300;

 private:
  [[nodiscard]] std::size_t field_bytes() const {
    return algorithm_->width() * (field_.is_hex ? 2 : 1);
  }
  [[nodiscard]] std::optional<std::uint32_t> stored(std::string_view bytes) const;
  [[nodiscard]] std::optional<std::uint32_t> plain_value(std::string_view frame) const;

  checksum_field field_;
  const running_checksum* algorithm_;
  escaping escape_ = escaping::none;
};

}  // namespace troupe::frames

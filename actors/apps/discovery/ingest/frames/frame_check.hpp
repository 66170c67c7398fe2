#pragma once

#include <array>
#include <memory>
#include <span>

#include "actors/apps/discovery/ingest/frames/framing.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::frames {

/// Computes a checksum for every end of a frame. CRCs and the usual sums take one pass for all ends.
class running_checksum {
 public:
  running_checksum(const checksum_relation& rule, bool is_common);

  [[nodiscard]] const checksum_relation& rule() const { return rule_; }
  [[nodiscard]] std::size_t width() const { return rule_.bits / 8; }
  /// Whether it takes one pass, and serial devices or the frames at hand use it. Only these are sought where
  /// nothing else shows the frames.
  [[nodiscard]] bool is_common() const { return is_common_; }

  /// Sets `values[i]` to the checksum of the first `i + 1` bytes. `values` must be as long as `bytes`.
  void of_prefixes(std::string_view bytes, std::span<std::uint32_t> values) const;
  [[nodiscard]] std::uint32_t of(std::string_view bytes) const;

 private:
  template <class Sink>
  void run(std::string_view bytes, Sink sink) const;

  checksum_relation rule_;
  parser::checksum_function function_;
  std::uint32_t reflected_init_;
  bool takes_one_pass_;
  bool is_common_;
  std::array<std::uint32_t, 256> table_{};  // of a CRC
};

/// Returns an algorithm of the parser's catalogue, such as "CRC-16/MODBUS". Throws if there is none of this name.
[[nodiscard]] const checksum_relation& algorithm_of(std::string_view name);

/// The sums and CRCs that are tried on the frames of every rule.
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
  frame_check(const checksum_field& field, escaping escape);
  frame_check(const checksum_field& field, const running_checksum& algorithm)
      : field_(field), algorithm_(&algorithm) {}

  [[nodiscard]] std::size_t bits() const { return algorithm_->rule().bits; }
  /// The size of the parameters that are fitted to the frames, unless it is one of `running_checksums()`.
  [[nodiscard]] std::size_t fitted_bits() const { return own_algorithm_ ? 2 * bits() : 0; }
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
    return (bits() + 7) / 8 * (field_.written == checksum_relation::encoding::hex ? 2 : 1);
  }
  [[nodiscard]] bool follows_range() const { return !field_.offset && !field_.covers_own_byte; }
  [[nodiscard]] std::optional<std::uint32_t> value_within_range(std::string_view frame) const;
  [[nodiscard]] std::optional<std::uint32_t> stored(std::string_view bytes) const;
  [[nodiscard]] std::optional<std::uint32_t> plain_value(std::string_view frame) const;

  checksum_field field_;
  std::shared_ptr<const running_checksum> own_algorithm_;
  const running_checksum* algorithm_ = nullptr;
  escaping escape_ = escaping::none;
};

}  // namespace troupe::frames

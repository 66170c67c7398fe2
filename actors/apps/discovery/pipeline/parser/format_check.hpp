#pragma once

#include <cstdint>

#include <troupe/discovery/format.hpp>
#include <troupe/error.hpp>

namespace troupe::parser {

/// Limits of a format, which ensure that parsing with it ends and does not exhaust the memory.
struct format_limit {
  static constexpr std::uint32_t depth = 32;           // of nested bodies or BER elements
  static constexpr std::uint32_t elements = 1U << 20;  // of all types together
  static constexpr std::int64_t bias = std::int64_t{1} << 32;
};

/// Checks whether the format can be executed: every reference is to an earlier element of the right
/// kind, and every rule is valid for its element. Returns `errc::none`, or `errc::parser_failed`
/// with the position of the first defect.
[[nodiscard]] error check_format(const format& format);

/// Whether the element is a field with a fixed size of 1 to 8 bytes. Sizes and counts can refer
/// only to such elements.
[[nodiscard]] bool is_number(const element& element) noexcept;

}  // namespace troupe::parser

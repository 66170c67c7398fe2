#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>

// Functions that the exporters share: unique names, quoted strings and descriptions of fields.

namespace troupe::parser {

/// Makes unique names of the form [a-z][a-z0-9_]*. Two names never differ only in their
/// underscores, because code that is generated from a .ksy file drops them. With `allow_dots` names
/// may have dots.
class unique_names {
 public:
  explicit unique_names(bool allow_dots = false) : allow_dots_(allow_dots) {}

  std::string take(std::string_view preferred_name);

 private:
  bool allow_dots_;
  std::set<std::string> taken_;
};

/// The text as a string in double quotes for YAML and JSON. Bytes that are not printable ASCII are
/// shown as "\x..".
[[nodiscard]] std::string quoted(std::string_view text);

/// The bytes in hexadecimal, such as "0a 0b". After 16 bytes follows "...".
[[nodiscard]] std::string shown_bytes(std::string_view bytes);

/// Returns the expression `value` * `unit` + `bias`, without the parts that change nothing.
[[nodiscard]] std::string scaled(std::string value, std::uint32_t unit, std::int64_t bias);

/// Whether fields of this kind are shown as integers.
[[nodiscard]] bool is_integer_kind(field_kind kind) noexcept;

/// Returns the kind that an export shows: digits are text, and BCD is left as bytes.
[[nodiscard]] field_kind exported_kind(const field& field) noexcept;

/// Returns for example "7d 5d stands for 7d, 7d 5e for 7e".
[[nodiscard]] std::string describe(const escaping& escapes);

/// Describes a field for people, in lines: its kind, values, relations and evidence.
[[nodiscard]] std::vector<std::string> describe(const field& field);

}  // namespace troupe::parser

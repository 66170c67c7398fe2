#pragma once

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/format.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// Short functions for building formats and messages in tests.

namespace troupe::build {

inline std::vector<std::uint8_t> bytes(std::string_view text) { return {text.begin(), text.end()}; }

inline std::string text_of(std::string_view digits) {
  std::size_t error_offset = 0;
  return from_hex(digits, error_offset).value();
}

inline std::vector<std::uint8_t> hex(std::string_view digits) { return bytes(text_of(digits)); }

inline size_rule fixed(std::uint32_t count) {
  return {.kind = size_rule::method::fixed,
          .bytes = count,
          .length_field = 0,
          .unit = 1,
          .bias = 0,
          .delimiter = {}};
}
inline size_rule rest(std::uint32_t reserved = 0) {
  return {.kind = size_rule::method::rest,
          .bytes = reserved,
          .length_field = 0,
          .unit = 1,
          .bias = 0,
          .delimiter = {}};
}
inline size_rule counted(std::uint32_t length_field, std::uint32_t unit = 1,
                         std::int64_t bias = 0) {
  return {.kind = size_rule::method::counted,
          .bytes = 0,
          .length_field = length_field,
          .unit = unit,
          .bias = bias,
          .delimiter = {}};
}
inline size_rule until(std::string delimiter) {
  return {.kind = size_rule::method::until,
          .bytes = 0,
          .length_field = 0,
          .unit = 1,
          .bias = 0,
          .delimiter = std::move(delimiter)};
}
inline size_rule align(std::uint32_t boundary) {
  return {.kind = size_rule::method::align,
          .bytes = boundary,
          .length_field = 0,
          .unit = 1,
          .bias = 0,
          .delimiter = {}};
}
inline size_rule inlined() {
  return {.kind = size_rule::method::inlined,
          .bytes = 0,
          .length_field = 0,
          .unit = 1,
          .bias = 0,
          .delimiter = {}};
}

inline field leaf(std::string name, size_rule size, field_kind kind = field_kind::number) {
  field result;
  result.name = std::move(name);
  result.kind = kind;
  result.size = std::move(size);
  return result;
}

inline list repeated(std::string name, body item, size_rule size = inlined()) {
  list result;
  result.name = std::move(name);
  result.item = std::move(item);
  result.size = std::move(size);
  return result;
}

inline choice choice_on(std::string name, std::uint32_t on, std::map<std::string, body> cases,
                        body otherwise = {}, size_rule size = inlined()) {
  choice result;
  result.name = std::move(name);
  result.on = on;
  result.cases = std::move(cases);
  result.otherwise = std::move(otherwise);
  result.size = std::move(size);
  return result;
}

/// A format with one message type.
inline format format_of(body elements) {
  format result;
  message_type type;
  type.name = "message";
  type.elements = std::move(elements);
  result.types.push_back(std::move(type));
  result.type_selector.types[{}] = 0;
  return result;
}

/// The fields of a parsed message as "path:size path:size ...".
inline std::string shape(const parsed_message& parsed) {
  return join(parsed.fields, " ",
              [](const auto& leaf) { return leaf.path + ':' + std::to_string(leaf.size); });
}

}  // namespace troupe::build

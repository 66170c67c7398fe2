#include <troupe/support/json_limits.hpp>

#include <troupe/support/text.hpp>

#include <string>

namespace troupe {
namespace {

bool is_either(char byte, char first, char second) { return byte == first || byte == second; }

// Returns the offset of the quote that ends the string, or one that is not less than the size.
std::size_t end_of_string(std::string_view text, std::size_t offset) {
  const char quote = text[offset];
  for (++offset; offset < text.size() && text[offset] != quote; ++offset) {
    if (text[offset] == '\\') ++offset;
  }
  return offset;
}

}  // namespace

error check_json_limits(std::string_view text, const json_limits& limits) {
  std::uint32_t depth = 0;
  std::uint64_t values = 0;
  bool expects_value = false;
  for (std::size_t offset = 0; offset < text.size(); ++offset) {
    const char byte = text[offset];
    if (static_cast<unsigned char>(byte) <= ' ') continue;
    const bool opens = is_either(byte, '[', '{');
    const bool closes = is_either(byte, ']', '}');
    if (expects_value && !closes && ++values > limits.max_values) {
      return {errc::too_large,
              concat({"the JSON has more than ", std::to_string(limits.max_values),
                      " values, at byte ", std::to_string(offset + 1), ": use fewer"})};
    }
    if (opens && ++depth > limits.max_depth) {
      return {
          errc::bad_input,
          concat({"the JSON has a depth of more than ", std::to_string(limits.max_depth),
                  ", at byte ", std::to_string(offset + 1), ": nest fewer arrays and objects"})};
    }
    if (closes && depth > 0) --depth;
    expects_value = opens || byte == ',';
    // The parser of Protobuf also accepts single quotes, and a double quote between them is text.
    if (is_either(byte, '"', '\'')) offset = end_of_string(text, offset);
  }
  return {};
}

}  // namespace troupe

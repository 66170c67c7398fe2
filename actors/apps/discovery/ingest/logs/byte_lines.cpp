#include "actors/apps/discovery/ingest/logs/byte_lines.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"

namespace troupe::logs {
namespace {

// Returns an empty text unless the line is one number in hex.
std::string_view lone_hex_digits(std::string_view line) {
  line = trimmed(line);
  if (line.starts_with("0x")) line.remove_prefix(2);
  const bool is_hex = std::ranges::all_of(line, [](char c) { return hex_digit_value(c) >= 0; });
  return is_hex ? line : std::string_view();
}

class byte_lines_parser final : public log_parser {
 public:
  byte_lines_parser() { output_.form = "one byte a line"; }

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) return;
    const std::string_view digits = lone_hex_digits(line);
    if (digits.empty()) return output_.skip(line, number);
    if (digits.size() > 2)
      return output_.bad_lines.push_back({number, "more digits than one byte has"});
    const int high = digits.size() == 2 ? hex_digit_value(digits[0]) : 0;
    const auto byte = static_cast<std::uint8_t>(16 * high + hex_digit_value(digits.back()));
    output_.records.push_back({.bytes = {byte}, .line = number, .lacks_boundaries = true});
  }
};

}  // namespace

parser_ptr make_byte_lines(sample_lines sample, const parser_options& options) {
  const bool has_only_data = options.columns.size() <= 1;
  if (!has_only_data || !options.allows(encoding::hex)) return nullptr;
  std::size_t lines = 0;
  std::size_t bytes = 0;
  std::size_t short_bytes = 0;
  bool is_hex = options.encoding.has_value();
  for (const std::string& line : sample) {
    if (is_blank_or_comment(line)) continue;
    ++lines;
    const std::string_view digits = lone_hex_digits(line);
    if (digits.empty() || digits.size() > 2) continue;
    ++bytes;
    if (digits.size() == 1) ++short_bytes;
    is_hex |= line.find_first_of("abcdefABCDEFx") != line.npos;
  }
  if (!is_hex || short_bytes == 0 || short_bytes == bytes || bytes < 8 || bytes * 10 < lines * 9)
    return nullptr;
  return std::make_unique<byte_lines_parser>();
}

}  // namespace troupe::logs

#include "actors/apps/discovery/ingest/frames/framing.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include "actors/apps/discovery/ingest/frames/checksum_syntax.hpp"
#include "actors/apps/discovery/ingest/frames/frame_check.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"

namespace troupe::frames {
namespace {

constexpr std::size_t max_stated_mark_bytes = 64;
constexpr std::size_t max_stated_marks = 64;
constexpr std::size_t max_stated_offset = 255;
constexpr std::array<std::string_view, 5> escape_names{"none", "hdlc", "slip", "dle", "cobs"};

std::string length_text(const length_field& field) {
  if (field.is_varint)
    return concat({"length=varint@", std::to_string(field.offset), field.bias > 0 ? "+" : "",
                   field.bias == 0 ? "" : std::to_string(field.bias)});
  const std::string_view order = field.little_endian ? "le" : "be";
  return concat({"length=u", std::to_string(8 * field.width), field.width > 1 ? order : "", "@",
                 std::to_string(field.offset), field.bias < 0 ? "" : "+",
                 std::to_string(field.bias)});
}

// These remove what they read from the front of `text`.
bool consume(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

bool consume_number(std::string_view& text, std::size_t max, std::size_t& number) {
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return failure == std::errc() && number <= max;
}

std::vector<std::string_view> separated(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t end = text.find(separator); end != text.npos; end = text.find(separator)) {
    parts.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  parts.push_back(text);
  return parts;
}

bool read_mark(std::string_view text, std::string& mark) {
  std::size_t error_offset = 0;
  mark = from_hex(text, error_offset).value_or("");
  return !mark.empty() && mark.size() <= max_stated_mark_bytes;
}

bool read_starts(std::string_view text, framing& rule) {
  for (const std::string_view mark : separated(text, '/'))
    if (!read_mark(mark, rule.starts.emplace_back())) return false;
  return rule.starts.size() <= max_stated_marks;
}

bool read_end(std::string_view text, framing& rule) { return read_mark(text, rule.end); }

bool read_length(std::string_view text, framing& rule) {
  length_field& field = rule.length.emplace();
  std::size_t bits = 8;
  field.is_varint = consume(text, "varint");
  if (!field.is_varint &&
      (!consume(text, "u") || !consume_number(text, 32, bits) || bits == 0 || bits % 8 != 0))
    return false;
  field.width = bits / 8;
  field.little_endian = bits > 8 && consume(text, "le");
  if (bits > 8 && !field.little_endian && !consume(text, "be")) return false;
  if (!consume(text, "@") || !consume_number(text, max_stated_offset, field.offset)) return false;
  if (text.empty()) return true;
  const bool is_negative = consume(text, "-");
  std::size_t bias = 0;
  if (!(is_negative || consume(text, "+")) || !consume_number(text, max_frame_bytes, bias))
    return false;
  field.bias = static_cast<std::int64_t>(bias) * (is_negative ? -1 : 1);
  return text.empty();
}

bool read_size(std::string_view text, framing& rule) {
  return consume_number(text, max_frame_bytes, rule.size) && rule.size > 0 && text.empty();
}

bool read_escape(std::string_view text, framing& rule) {
  const auto* const name = std::ranges::find(escape_names, text);
  if (name == escape_names.end()) return false;
  rule.escape = static_cast<escaping>(name - escape_names.begin());
  return true;
}

bool read_checksum(std::string_view text, framing& rule) {
  rule.checksum = parse_checksum_field(text);
  return rule.checksum.has_value();
}

bool read_pause(std::string_view text, framing& rule) {
  std::size_t count = 0;
  if (!consume_number(text, 1'000'000'000, count) || count == 0) return false;
  for (const auto& [unit, factor] : {std::pair("us", 1), {"ms", 1000}, {"s", 1'000'000}})
    if (text == unit) rule.pause = std::chrono::microseconds(count) * factor;
  return rule.pause.count() > 0;
}

bool read_lines(std::string_view text, framing& rule) {
  rule.lines = true;
  return text.empty();
}

bool read_whole_lines(std::string_view text, framing& rule) {
  rule.whole_lines = true;
  return text.empty();
}

struct part_syntax {
  std::string_view key;
  bool (*read)(std::string_view, framing&);
  std::string_view advice;
};

constexpr auto part_syntaxes = std::to_array<part_syntax>({
    {"start", read_starts,
     "up to 64 marks of up to 64 bytes in hex, as in start=a55a or start=d1/b4"},
    {"length", read_length,
     "the type, its offset and what to add for the whole frame, as in length=u8@1+3 or "
     "length=u16le@4+8"},
    {"size", read_size, "1 to 65600 bytes, as in size=16"},
    {"end", read_end, "up to 64 bytes in hex, as in end=0d0a"},
    {"escape", read_escape, "escape=hdlc, escape=slip, escape=dle or escape=cobs"},
    {"checksum", read_checksum,
     "a sum or CRC by its name or its parameters, as in checksum=crc-16/modbus:le, "
     "checksum=xor:hex@1:gap1:tail2 or checksum=crc:bits=8:poly=0x31:init=0xff:reflected"},
    {"pause", read_pause, "a whole number with us, ms or s, as in pause=5ms"},
    {"lines", read_lines, "it without a value"},
    {"whole-lines", read_whole_lines, "it without a value"},
});

error framing_error(std::string_view part, std::string_view reason) {
  return {.code = errc::bad_input,
          .text = concat({"the framing is wrong at '", part.substr(0, 80), "': ", reason})};
}

std::optional<std::size_t> size_by_varint(const length_field& field, std::string_view bytes) {
  std::int64_t rest = field.bias;
  for (std::size_t i = 0; i < 4; ++i) {
    if (field.offset + i >= bytes.size()) return 0;
    const std::uint8_t digit = as_bytes(bytes)[field.offset + i];
    rest += std::int64_t{digit & 0x7fU} << (7 * i);
    if (digit >= 0x80) continue;
    if (rest < 0 || std::cmp_greater(rest, max_length_value)) break;
    return field.offset + i + 1 + static_cast<std::size_t>(rest);
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::size_t> stated_size(const length_field& field, std::string_view bytes) {
  if (field.is_varint) return size_by_varint(field, bytes);
  const std::size_t header = field.offset + field.width;
  if (bytes.size() < header) return 0;
  const std::uint32_t value =
      read_unsigned(bytes.substr(field.offset, field.width), field.little_endian);
  if (value > max_length_value || std::cmp_less(value + field.bias, header)) return std::nullopt;
  return static_cast<std::size_t>(value + field.bias);
}

std::string to_string(const framing& rule) {
  std::vector<std::string> parts;
  const auto digits = [](const std::string& mark) { return to_hex(mark); };
  if (rule.lines) parts.emplace_back("lines");
  if (const std::int64_t count = rule.pause.count(); count > 0)
    parts.push_back(count % 1000 == 0 ? concat({"pause=", std::to_string(count / 1000), "ms"})
                                      : concat({"pause=", std::to_string(count), "us"}));
  if (!rule.starts.empty()) parts.push_back(concat({"start=", join(rule.starts, "/", digits)}));
  if (rule.length) parts.push_back(length_text(*rule.length));
  if (rule.size > 0) parts.push_back(concat({"size=", std::to_string(rule.size)}));
  if (!rule.end.empty()) parts.push_back(concat({"end=", to_hex(rule.end)}));
  if (rule.escape != escaping::none)
    parts.push_back(concat({"escape=", escape_names.at(static_cast<std::size_t>(rule.escape))}));
  if (rule.checksum) parts.push_back(concat({"checksum=", to_string(*rule.checksum)}));
  if (rule.whole_lines) parts.emplace_back("whole-lines");
  return join(parts, ",");
}

result<framing> parse_framing(std::string_view text) {
  framing rule;
  std::set<std::string_view> keys;
  for (const std::string_view part : separated(text, ',')) {
    std::string_view value = trimmed(part);
    const std::string_view key = value.substr(0, value.find('='));
    value.remove_prefix(std::min(value.size(), key.size() + 1));
    const auto* const syntax = std::ranges::find(part_syntaxes, key, &part_syntax::key);
    if (syntax == part_syntaxes.end())
      return framing_error(
          part, concat({"its parts are ", join(part_syntaxes, ", ", &part_syntax::key)}));
    if (!keys.insert(key).second) return framing_error(part, "state each part once");
    if (!syntax->read(value, rule)) return framing_error(part, concat({"write ", syntax->advice}));
  }
  if (keys.size() == keys.count("escape") + keys.count("whole-lines"))
    return framing_error(text, "add what ends a frame, such as start, length, size or end");
  if (keys.count("lines") + keys.count("pause") + keys.count("length") + keys.count("size") > 1)
    return framing_error(text, "state only one of lines, pause, length and size");
  return rule;
}

std::string describe(const framing& rule) {
  std::vector<std::string> parts;
  const auto digits = [](const std::string& mark) { return to_hex(mark, " "); };
  if (rule.lines) parts.emplace_back("the lines");
  if (rule.pause.count() > 0) parts.emplace_back("pauses");
  if (!rule.starts.empty())
    parts.push_back(concat({"the start mark ", join(rule.starts, " or ", digits)}));
  if (rule.length) parts.push_back(concat({"the length at ", std::to_string(rule.length->offset)}));
  if (rule.size > 0) parts.push_back(concat({"a size of ", std::to_string(rule.size), " bytes"}));
  if (!rule.end.empty()) parts.push_back(concat({"the end mark ", digits(rule.end)}));
  if (rule.checksum) parts.push_back(parser::checksum_name(rule.checksum->algorithm));
  if (parts.size() < 2) return join(parts, "");
  return concat({join(std::span(parts).first(parts.size() - 1), ", "), " and ", parts.back()});
}

}  // namespace troupe::frames

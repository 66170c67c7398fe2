#include "actors/apps/discovery/ingest/logs/hex_doubts.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/column_facts.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {

void doubt_notation(std::span<const byte_string> messages, notation form, log_output& output) {
  static const RE2 whole_number(R"([1-9]\d{3,19})", RE2::Latin1);
  static const RE2 unix_time(R"(1[3-9]\d{8}(?:\d{6})?)", RE2::Latin1);
  if (form == notation::quoted || form == notation::prefixed || form == notation::decimal ||
      messages.empty())
    return;
  byte_string bytes;
  byte_string last_bytes;
  for (const byte_string& message : messages) {
    bytes.insert(bytes.end(), message.begin(), message.end());
    if (message.back() >= 0x10) last_bytes.push_back(message.back());
  }
  const auto all_match = [&](const RE2& pattern) {
    return form == notation::compact &&
           std::ranges::all_of(messages, [&](const byte_string& message) {
             return RE2::FullMatch(to_hex(message), pattern);
           });
  };
  if (all_match(unix_time) || (all_match(whole_number) && are_decimal_digits(last_bytes, 8)))
    output.warn(
        0,
        "the digits were taken for hex, but look like decimal numbers; if they are hex, give "
        "--encoding hex, and otherwise name the data with --columns");
  if (form != notation::compact && are_decimal_digits(bytes, 10))
    output.warn(0,
                "the bytes were taken for hex, but none has a letter or a zero in front; give "
                "--encoding hex or --encoding decimal",
                true);
  const auto is_bits = [](std::uint8_t byte) { return (byte & 0xeeU) == 0; };
  if (form == notation::compact && bytes.size() >= 24 && messages[0].size() >= 6 &&
      std::ranges::all_of(bytes, is_bits))
    output.warn(0,
                "the digits were taken for hex, but all are 0 or 1; give --encoding hex or "
                "--encoding bits");
}

void doubt_hex_lines(sample_lines lines, log_output& output) {
  std::vector<byte_string> messages;
  bool has_spaces = false;
  for (const std::string& line : lines) {
    std::size_t error_offset = 0;
    const auto bytes = from_hex(line, error_offset);
    if (!bytes || bytes->empty()) continue;
    messages.emplace_back(bytes->begin(), bytes->end());
    has_spaces = has_spaces || line.size() > 2 * bytes->size() + 1;
  }
  doubt_notation(messages, has_spaces ? notation::spaced : notation::compact, output);
}

bool has_timed_bytes(sample_lines lines) {
  static const RE2 timed_byte(R"(\s*(\d{3,18})[\s,;]+(?:0x)?[[:xdigit:]]{1,2}\s*)", RE2::Latin1);
  std::vector<std::uint64_t> times;
  bool has_letter = false;
  for (const std::string& line : lines) {
    std::uint64_t time = 0;
    if (!RE2::FullMatch(line, timed_byte, &time)) continue;
    times.push_back(time);
    has_letter |= line.find_first_of("abcdefABCDEF") != line.npos;
  }
  return has_letter && times.size() >= 16 && times.size() * 10 >= lines.size() * 9 &&
         std::ranges::is_sorted(times) && times.back() - times.front() > times.size();
}

// "sensor-12 55 aa", "10.0.0.7:23 55aa"
void doubt_first_byte(const byte_run& run, std::uint64_t line, log_output& output) {
  static const RE2 name(R"((?:[[:alpha:]]\w*[-/]|\d\.\d+\.\d+\.\d+:)$)", RE2::Latin1);
  static const RE2 label(R"((?i)(?:[tr]xd?|hex|data|sen[dt]|recv|received|read|write)-$)",
                         RE2::Latin1);
  static const RE2 number(R"(^\d{1,4}\s)", RE2::Latin1);
  const std::string_view text(run.before.data() + run.before.size(), run.after.data());
  if (RE2::PartialMatch(re2_text(text), number) && RE2::PartialMatch(re2_text(run.before), name) &&
      !RE2::PartialMatch(re2_text(run.before), label))
    output.warn(line,
                "its first number was taken for data, but may end the name or address before it; "
                "name the data with --columns");
}

}  // namespace troupe::logs

#include "actors/apps/discovery/ingest/logs/notation.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <set>

#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

// In the patterns, H stands for a hex digit. A run does not begin inside a word or a dotted number.
RE2 run_pattern(std::string pattern) {
  RE2::GlobalReplace(&pattern, "H", "[[:xdigit:]]");
  return {concat({R"((?:^|[^\w.])()", pattern, ")"}), RE2::Latin1};
}

const RE2& pattern_of(notation form) {
  struct entry {
    notation form;
    RE2 pattern;
  };
  static const entry patterns[] = {
      {notation::quoted, run_pattern(R"(b?"(?:[^"\\]|\\.)*"|b?'(?:[^'\\]|\\.)*'|(?:\\xHH)+)")},
      {notation::prefixed,
       run_pattern(
           R"((?:\d, *)*0[xX]HH?(?:[,;\s]+(?:\(byte\) ?)?0[xX]HH?|, *\d)*\b|\$HH(?:[, ]*\$HH)*\b|HHh(?:[, ]+HHh)*\b)")},
      {notation::spaced, run_pattern(R"(HH(?:(?:[ \t]{1,3}| \| )HH)*\b)")},
      {notation::colons, run_pattern(R"(HH(?::HH)*\b)")},
      {notation::dashes, run_pattern(R"(HH(?:-HH)*\b)")},
      {notation::dots, run_pattern(R"(HH(?:\.HH)*\b)")},
      {notation::commas, run_pattern(R"(HH(?:[,;] ?HH)*\b)")},
      {notation::brackets, run_pattern(R"((?:[\[<]HH[\]>] ?)+)")},
      {notation::compact, run_pattern(R"(0[xX](?:HH)+\b|(?:HH)+(?: (?:HH)+)*\b)")},
      {notation::decimal, run_pattern(R"(-?\d{1,3}(?:[,;\s]+-?\d{1,3})*\b)")},
      {notation::unpadded, run_pattern(R"(HH?(?:[,: ] ?HH?)*\b)")}};
  return std::ranges::find(patterns, form, &entry::form)->pattern;
}

// Returns no bytes if a number is too large for one.
byte_string parse_numbers(std::string_view text, int base) {
  const std::size_t max_characters = base == 10 ? 4 : 2;
  byte_string bytes;
  while (!text.empty()) {
    for (const std::string_view prefix : {"(byte)", "0x", "0X"})
      if (text.starts_with(prefix)) text.remove_prefix(prefix.size());
    const auto digits = text.substr(0, max_characters);
    int value = 0;
    const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), value, base);
    if (parsed.ec != std::errc() || (base == 16 && text.front() == '-')) {
      text.remove_prefix(1);
      continue;
    }
    if (value < -128 || value > 255) return {};
    bytes.push_back(static_cast<std::uint8_t>(value));
    text.remove_prefix(static_cast<std::size_t>(parsed.ptr - digits.data()));
  }
  return bytes;
}

byte_string parse_run(std::string_view text, notation form) {
  if (form != notation::quoted) return parse_numbers(text, form == notation::decimal ? 10 : 16);
  if (text.front() == '\\') return unescape(text);
  text.remove_suffix(1);
  return unescape(text.substr(text.front() == 'b' ? 2 : 1));
}

// Quoted text is common in logs. It only counts as bytes if the log also quotes some that are not text.
// And a list such as 10, 20, 30 is decimal, unless some number cannot be.
bool is_possible(notation form, sample_lines texts) {
  if (form != notation::quoted && form != notation::commas) return true;
  static const RE2 hex_only(R"([,;] ?(?:0\d|\d[a-fA-F]|[a-fA-F][[:xdigit:]])\b)", RE2::Latin1);
  static const RE2 literal(
      R"(\\x[[:xdigit:]]{2}|\\[0-3]\d*\\|\\r\\n"|\bb['"][[:xdigit:] ]*[^[:xdigit:] '"])",
      RE2::Latin1);
  return std::ranges::any_of(texts, [&](const auto& text) {
    return RE2::PartialMatch(text, form == notation::quoted ? literal : hex_only);
  });
}

// Where spaces separate bytes, a run would go on into an address or a date beside it. Those become words of
// the same size.
std::string without_addresses(std::string_view text, notation form) {
  static const RE2 address =
      run_pattern(R"((?:HH(?::HH){5}|HH(?:-HH){5}|\d{1,3}(?:\.\d{1,3}){3}(?::[1-9]\d{3,4})?)"
                  R"(|H{4}(?::H{1,4}){7}|[2fF]H{3}(?::H{1,4}){0,5}:(?::H{1,4}){1,6})"
                  R"(|\d{4}[-/]\d\d[-/]\d\d|\d\d?/\d\d?/\d{2,4}|\d\d?[-.]\d\d?[-.]\d{4})\b)");
  static const RE2 spaced_bytes = run_pattern(R"(HH? HH? HH? HH?\b)");
  std::string masked(text);
  if (form != notation::spaced && form < notation::compact) return masked;
  // This notation may have colons itself.
  if (form == notation::unpadded && !RE2::PartialMatch(masked, spaced_bytes)) return masked;
  re2::StringPiece rest = re2_text(text);
  for (re2::StringPiece found; RE2::FindAndConsume(&rest, address, &found);)
    std::fill_n(masked.begin() + (found.data() - text.data()), found.size(), '_');
  return masked;
}

std::string letters_and_digits(std::string_view text) {
  std::string kept(text);
  std::erase_if(kept, [](char c) { return !is_printable(c) || std::isalnum(c) == 0; });
  return kept;
}

}  // namespace

byte_string unescape(std::string_view text) {
  constexpr std::string_view letters = "abtnvfr";  // the characters 7 to 13
  byte_string bytes;
  while (!text.empty()) {
    const bool is_escape = text[0] == '\\' && text.size() > 1;
    if (is_escape) text.remove_prefix(1);
    std::size_t value = static_cast<std::uint8_t>(text[0]);
    std::size_t size = 1;
    if (is_escape && letters.find(text[0]) != letters.npos) {
      value = 7 + letters.find(text[0]);
    } else if (is_escape) {
      const bool is_hex = text[0] == 'x';
      const auto digits = text.substr(0, 3).substr(is_hex ? 1 : 0);
      const auto parsed =
          std::from_chars(digits.data(), digits.data() + digits.size(), value, is_hex ? 16 : 8);
      size = std::max(size, static_cast<std::size_t>(parsed.ptr - text.data()));
    }
    bytes.push_back(static_cast<std::uint8_t>(value));
    text.remove_prefix(size);
  }
  return bytes;
}

std::vector<byte_run> find_runs(std::string_view text, notation form) {
  // Each search may read to the end of the line, so a long line gets fewer.
  const auto max_runs = std::max<std::size_t>(8, (std::size_t{32} << 20U) / (text.size() + 1));
  std::vector<byte_run> runs;
  const std::string masked = without_addresses(text, form);
  re2::StringPiece groups[2];
  for (std::size_t offset = 0, count = 0;
       count < max_runs &&
       pattern_of(form).Match(masked, offset, text.size(), RE2::UNANCHORED, groups, 2);
       ++count) {
    const auto begin = static_cast<std::size_t>(groups[1].data() - masked.data());
    offset = begin + groups[1].size();
    auto bytes = parse_run(text.substr(begin, offset - begin), form);
    if (!bytes.empty())
      runs.push_back({std::move(bytes), text.substr(0, begin), text.substr(offset)});
  }
  return runs;
}

std::optional<byte_run> main_run(std::string_view text, notation form) {
  auto runs = find_runs(text, form);
  if (runs.empty()) return std::nullopt;
  const auto has_escapes = [&](const byte_run& run) {
    return text.size() - run.before.size() - run.after.size() > run.bytes.size() + 2;
  };
  if (form == notation::quoted && std::ranges::any_of(runs, has_escapes))
    std::erase_if(runs, std::not_fn(has_escapes));
  const auto longest = std::max_element(
      runs.rbegin(), runs.rend(),
      [](const auto& a, const auto& b) { return a.bytes.size() < b.bytes.size(); });
  // "[1a2b3c4d] HEX: 01" has an identifier and a message, but "55 aa 01 crc: 7f" has a message and a remark.
  const bool longest_is_label = longest->before.ends_with('[') && form != notation::decimal &&
                                form != notation::prefixed && form != notation::spaced;
  const bool ends_line =
      trimmed(runs.back().after).empty() && trimmed(runs.back().before).ends_with(':');
  return std::move(longest_is_label && ends_line ? runs.back() : *longest);
}

std::optional<notation> choose_notation(sample_lines texts, std::size_t min_bytes,
                                        const parser_options& options) {
  if (options.encoding == encoding::decimal) return notation::decimal;
  std::optional<notation> best;
  std::size_t best_count = 0;
  for (auto index = 0; index <= static_cast<int>(notation::unpadded); ++index) {
    const auto form = static_cast<notation>(index);
    const bool is_stated = options.encoding && form == notation::commas;
    if ((options.encoding && form == notation::decimal) || !(is_stated || is_possible(form, texts)))
      continue;
    std::set<byte_string> seen;
    std::size_t count = 0;
    for (const auto& text : texts)
      if (const auto run = main_run(text, form);
          run && run->bytes.size() >= min_bytes && seen.insert(run->bytes).second)
        count += run->bytes.size();
    // A looser notation also takes a number beside each run, so it must find more than that.
    if (count <= best_count + (best ? std::min(seen.size(), best_count / 4) : 0)) continue;
    best = form;
    best_count = count;
  }
  return best;
}

std::string without_text_column(std::string_view line) {
  constexpr std::size_t max_row_size = 400;
  static const RE2 row(R"((?:^|\W)((?:[[:xdigit:]]{2}[ -]{1,2})*[[:xdigit:]]{2})$)", RE2::Latin1);
  for (std::size_t end = 2; end + 2 < line.size() && line.size() <= max_row_size; ++end) {
    const bool is_gap =
        line[end] == '\t' || (line[end] == ' ' && (line[end + 1] == ' ' || line[end + 1] == '|'));
    std::string digits;
    if (!is_gap || hex_digit_value(line[end - 1]) < 0 ||
        !RE2::PartialMatch(re2_text(line.substr(0, end)), row, &digits))
      continue;
    const std::string text = letters_and_digits(line.substr(end));
    if (!text.empty() && text == letters_and_digits(as_text(parse_numbers(digits, 16))))
      return std::string(line.substr(0, end + 1));
  }
  return std::string(line);
}

byte_string parse_dump_row(std::string_view row) {
  constexpr std::size_t max_row_bytes = 64;
  byte_string bytes;
  for (row = trimmed(row); !row.empty();) {
    const auto token = row.substr(0, row.find_first_of(" \t-"));
    std::size_t error_offset = 0;
    const auto parsed = from_hex(token, error_offset);
    if (!parsed || parsed->empty()) break;
    bytes.insert(bytes.end(), parsed->begin(), parsed->end());
    row.remove_prefix(token.size());
    const auto gap = std::min(row.find_first_not_of(" \t-"), row.size());
    const bool may_end = (gap >= 2 || bytes.size() % 16 == 0) && bytes.size() <= max_row_bytes;
    if (gap > 3 || (may_end && letters_and_digits(row) == letters_and_digits(as_text(bytes))))
      break;
    row.remove_prefix(gap);
  }
  return bytes;
}

}  // namespace troupe::logs

#include "actors/apps/discovery/ingest/logs/line_rest.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"

namespace troupe::logs {
namespace {

constexpr std::uint8_t letter_class = 16;
constexpr std::uint8_t gap_character = 17;

// A hex digit has its value.
std::uint8_t class_of(char c) {
  static constexpr auto classes = [] {
    std::array<std::uint8_t, 256> table{};
    table.fill(gap_character);
    table['_'] = letter_class;
    for (std::uint8_t i = 0; i < 10; ++i) table['0' + i] = i;
    for (std::uint8_t i = 0; i < 26; ++i)
      table['a' + i] = table['A' + i] = i < 6 ? static_cast<std::uint8_t>(10 + i) : letter_class;
    return table;
  }();
  return classes[static_cast<std::uint8_t>(c)];
}

bool is_one_of(std::string_view gap, std::string_view characters) {
  return gap.size() == 1 && characters.find(gap[0]) != characters.npos;
}

std::optional<std::uint64_t> number_in(std::string_view digits, int base) {
  std::uint64_t value = 0;
  const auto parsed = std::from_chars(digits.begin(), digits.end(), value, base);
  return parsed.ec == std::errc() && parsed.ptr == digits.end() ? std::optional(value)
                                                                : std::nullopt;
}

// A column of text has points for the bytes that are no characters. Long ones cost too much, and are rare.
bool is_shown_as_text(std::string_view part, std::string_view whole) {
  const auto fits = [](char left, char right) {
    return left == right || (right == '.' && !is_printable(left));
  };
  return whole.size() <= 1024 && !std::ranges::search(whole, part, fits).empty();
}

// Whether the number is the length, the identifier or the flow of the message, or the first offset of a dump.
bool describes(std::string_view digits, const log_record& record) {
  const std::uint64_t id = record.link_type == link_can_frame
                               ? number_of(as_text(record.bytes).substr(0, 4)) & 0x1fff'ffffU
                               : 0;
  const auto fits = [&](int base) {
    const std::optional<std::uint64_t> value = number_in(digits, base);
    return value == payload_of(record).size() ||
           (value == id && (record.link_type == link_can_frame || record.may_be_packet));
  };
  return fits(10) || fits(16) || digits == record.flow;
}

bool is_time_of(std::string_view text, const log_record& record) {
  if (!record.seconds || class_of(text[0]) > 9) return false;
  const auto count = [&](char c) { return std::ranges::count(text, c); };
  if (count(':') > 0 || count('-') == 2 || count('/') == 2) return count('.') < 3;
  double value = 0;
  std::from_chars(text.begin(), text.end(), value, std::chars_format::fixed);
  return std::ranges::any_of(std::array{1.0, 1e3, 1e6, 1e9}, [&](double per_second) {
    return std::abs(value / per_second - *record.seconds) <= 1e-12 * *record.seconds;
  });
}

void append_hex_pairs(std::string& bytes, std::string_view digits) {
  for (std::size_t i = 1; i < digits.size(); i += 2)
    bytes += static_cast<char>(16 * class_of(digits[i - 1]) + class_of(digits[i]));
}

bool is_word(std::string_view text) {
  return text.size() % 2 == 1 &&
         std::ranges::none_of(text, [](char c) { return class_of(c) < 10; });
}

// As in 20250518T082320. A fraction and a zone may follow in tokens of their own.
bool is_basic_stamp(std::string_view text) {
  return text.size() >= 15 && text[8] == 'T' && number_in(text.substr(0, 8), 10).has_value();
}

// A decimal number, a date or a clock.
bool may_be_prose(std::string_view text, bool is_decimal, bool begins_decimal) {
  return is_decimal || (begins_decimal && text.find_first_of(":-/") != text.npos);
}

}  // namespace

std::string_view payload_of(const log_record& record) {
  const std::size_t header = record.link_type == link_can_frame   ? 8
                             : record.link_type == link_usb_event ? 48
                                                                  : 0;
  return as_text(record.bytes).substr(std::min(header, record.bytes.size()));
}

void line_rest::read(std::string_view line, std::span<const log_record* const> messages,
                     const log_record* open) {
  split(line_ = line);
  left_.clear();
  words_.clear();
  data_.clear();
  std::size_t next = 0;
  constexpr std::size_t max_messages = 64;
  const auto mark = [&](const log_record* record) {
    return mark_numbers(payload_of(*record), next) || mark_text(payload_of(*record));
  };
  const bool is_found =
      !messages.empty() && messages.size() <= max_messages && std::ranges::all_of(messages, mark);
  if (open != nullptr && !is_found) mark_longest_row();
  may_hide_bytes_ = !is_found;
  const auto data = std::ranges::find_if(tokens_, &token::is_data);
  for (std::size_t first = 0, last = 0; first < tokens_.size(); first = ++last) {
    if (tokens_[first].is_data) continue;
    const bool is_stamp = is_basic_stamp(tokens_[first].text);
    if (tokens_[first].digits.empty() && !is_stamp) {
      add_word(first, std::cmp_less(first, data - tokens_.begin()));
      continue;
    }
    while (continues_number(last + 1)) ++last;
    if (!is_stamp) add_number(first, last, open);
  }
}

void line_rest::add_word(std::size_t index, bool is_before_data) {
  const token& word = tokens_[index];
  const std::string_view text = word.text;
  // It may be base64.
  may_hide_bytes_ |= text.size() > 1 && !label_of(index).empty();
  if (class_of(text[0]) < 10 || (!is_before_data && is_shown_as_text(text, data_))) return;
  const bool is_tag = word.gap.ends_with('[') || class_of(text.back()) < 10 ||
                      (text.size() > 2 && text[text.size() - 2] == '_');
  words_.push_back({text, is_before_data && is_tag});
}

void line_rest::split(std::string_view line) {
  constexpr std::size_t max_tokens = 65'536;
  tokens_.clear();
  const auto is_gap = [](char c) { return class_of(c) == gap_character; };
  for (const char* end = line.begin(); tokens_.size() < max_tokens;) {
    const char* const begin = std::find_if_not(end, line.end(), is_gap);
    if (begin == line.end()) return;
    const std::string_view gap(end, begin);
    end = std::find_if(begin, line.end(), is_gap);
    std::string_view digits(begin, end);
    if (digits.size() > 2 && digits[0] == '0' && (digits[1] | 0x20) == 'x') digits.remove_prefix(2);
    if (digits.size() > 2 && (digits.back() == 'h' || digits.back() == 'x'))
      digits.remove_suffix(1);
    const std::uint8_t max_class = class_of(std::ranges::max(digits, {}, class_of));
    tokens_.push_back({.text = {begin, end},
                       .gap = gap,
                       .digits = max_class < letter_class ? digits : std::string_view(),
                       .is_decimal = max_class < 10 && std::ssize(digits) == end - begin});
  }
}

// Removes the bytes that the token shows from the beginning of `bytes`. Words show none, and are passed over.
bool line_rest::shows(const token& word, bool in_decimal, std::string_view& bytes) {
  const auto take = [&](std::uint64_t value) {
    const bool fits = bytes.starts_with(static_cast<char>(value));
    if (fits) bytes.remove_prefix(1);
    return fits;
  };
  if (in_decimal) {
    const std::uint64_t value = number_in(word.text, 10).value_or(256);
    return value < 256 && (take(value) || (word.gap.ends_with('-') && take(0 - value)));
  }
  if (word.digits.size() == 1) return take(class_of(word.digits[0]));
  for (std::size_t i = 1; i < word.digits.size(); i += 2)
    if (!take(16U * class_of(word.digits[i - 1]) + class_of(word.digits[i]))) return false;
  return word.digits.size() % 2 == 0;
}

// Searches from the token `first` on, and moves it behind the bytes.
bool line_rest::mark_numbers(std::string_view bytes, std::size_t& first) {
  constexpr std::size_t max_tokens_before = 64;
  for (std::size_t begin = first; begin < std::min(tokens_.size(), first + max_tokens_before);
       ++begin) {
    for (const bool in_decimal : {false, true}) {
      std::string_view rest = bytes;
      std::size_t end = begin;
      bool fits = !tokens_[begin].digits.empty();
      while (fits && !rest.empty() && end < tokens_.size())
        fits = shows(tokens_[end++], in_decimal, rest);
      if (!fits || !rest.empty()) continue;
      for (first = begin; first < end; ++first) tokens_[first].is_data = true;
      data_ = bytes;
      return true;
    }
  }
  return false;
}

// Finds bytes in quotes, and in base64. The latter is known by its size.
bool line_rest::mark_text(std::string_view bytes) {
  const auto mark = [&](std::size_t begin, std::size_t end) {
    for (token& word : tokens_)
      word.is_data |=
          word.text.begin() >= line_.begin() + begin && word.text.begin() < line_.begin() + end;
    return true;
  };
  const std::size_t quote = line_.find_first_of("'\"");
  if (quote != line_.npos && (line_.find('\\') != line_.npos || is_shown_as_text(bytes, line_)))
    return mark(quote, line_.find_last_of("'\""));
  if (line_.find("\\x") != line_.npos) return mark(line_.find("\\x"), line_.rfind("\\x") + 2);
  for (std::size_t begin = 0, end = 0; begin < line_.size(); begin = ++end) {
    while (end < line_.size() &&
           (class_of(line_[end]) != gap_character || is_one_of(line_.substr(end, 1), "+/-")))
      ++end;
    const std::string_view word = line_.substr(begin, end - begin);
    if (word.size() == (bytes.size() * 4 + 2) / 3 && as_text(decode_base64(word)) == bytes)
      return mark(begin, end);
  }
  return false;
}

// The line has a part of a message, or bits. They are its longest row of numbers that are no times.
void line_rest::mark_longest_row() {
  std::span<token> longest;
  std::size_t max_weight = 0;
  for (std::size_t begin = 0, end = 0; begin < tokens_.size(); begin = ++end) {
    std::size_t weight = 0;
    for (; end < tokens_.size() && !tokens_[end].digits.empty(); ++end) {
      const token& word = tokens_[end];
      const bool is_in_time =
          word.is_decimal && (is_one_of(word.gap, ":.") ||
                              (end + 1 < tokens_.size() && is_one_of(tokens_[end + 1].gap, ":.-")));
      weight += is_in_time ? 0 : word.digits.size();
    }
    if (end == begin || weight < max_weight) continue;
    max_weight = weight;
    longest = std::span(tokens_).subspan(begin, end - begin);
  }
  for (token& word : longest) {
    word.is_data = true;
    append_hex_pairs(data_, word.digits);
  }
}

// Clocks, dates, zones, addresses, fractions and rows of bytes have several tokens.
bool line_rest::continues_number(std::size_t index) const {
  if (index >= tokens_.size() || tokens_[index].is_data) return false;
  const token& word = tokens_[index];
  const token& before = tokens_[index - 1];
  if (is_one_of(word.gap, ":.-/+")) return !word.digits.empty() || class_of(word.text[0]) < 10;
  const bool is_beside_time =
      is_one_of(before.gap, ":.-/") ||
      (index + 1 < tokens_.size() && is_one_of(tokens_[index + 1].gap, ":."));
  return word.digits.size() == before.digits.size() && word.digits.size() % 2 == 0 &&
         !word.digits.empty() && !is_beside_time && word.gap.size() <= 2 && word.gap.ends_with(' ');
}

std::string_view line_rest::label_of(std::size_t index) const {
  const std::string_view gap = tokens_[index].gap;
  const bool has_label = index > 0 && class_of(tokens_[index - 1].text[0]) > 9 &&
                         !tokens_[index - 1].is_data && gap.size() <= 4 &&
                         gap.find_first_of("=:") != gap.npos;
  return has_label ? tokens_[index - 1].text : std::string_view();
}

void line_rest::add_number(std::size_t first, std::size_t last, const log_record* open) {
  const token& word = tokens_[first];
  const std::string_view text(word.text.begin(), tokens_[last].text.end());
  const bool is_decimal =
      word.is_decimal && (first == last ? text.size() == 1 || text[0] != '0'
                                        : last == first + 1 && tokens_[last].gap == ".");
  if (first == last && is_word(text)) return;
  // Prose has many numbers, and the line is counted as one without bytes.
  if (open == nullptr && may_be_prose(text, is_decimal, word.is_decimal)) return;
  if (open == nullptr) return left_.push_back({"stands in a line without a message", text});
  const std::string_view label = label_of(first);
  const bool is_in_text_column = label.empty() && is_shown_as_text(text, data_);
  const bool is_offset_of_dump = open->may_be_packet && last == 0 && text.size() >= 4 &&
                                 tokens_.size() > 1 && tokens_[1].is_data;
  if (is_in_text_column || is_offset_of_dump || is_time_of(text, *open) ||
      (first == last && describes(word.digits, *open)))
    return;
  may_hide_bytes_ |= text.size() >= 8;
  if (!label.empty()) return left_.push_back({labelled_token, {label.begin(), text.end()}, label});
  left_.push_back({is_decimal ? "is a decimal number" : "stands apart from the data", text});
}

std::size_t line_rest::shape() const {
  constexpr std::size_t max_kinds = 8;
  std::size_t hash = 0;
  std::size_t kinds = 0;
  std::size_t latest = 0;
  for (const token& word : tokens_) {
    const std::size_t size = word.digits.empty() ? (word.text.size() < 12 ? 4 : 5)
                                                 : std::min<std::size_t>(word.digits.size(), 3);
    const std::size_t kind =
        size << 8U | static_cast<std::uint8_t>(word.gap.empty() ? 0 : word.gap[0]);
    if (std::exchange(latest, kind) == kind) continue;
    hash = hash * 2'053 + kind;
    if (++kinds == max_kinds) break;
  }
  return hash;
}

}  // namespace troupe::logs

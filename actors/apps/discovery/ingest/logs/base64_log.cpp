// Messages in base64, alone in their lines or as the value of a key.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/marked_parser.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

struct keyed_value {
  std::string key;  // the word before it; empty if there is none, or a number
  std::string_view text;

  // JSON may have a backslash before each slash.
  [[nodiscard]] std::string digits() const {
    std::string plain(text);
    std::erase(plain, '\\');
    return plain;
  }
};

bool is_base64_character(char c) {
  const char lower = static_cast<char>(c | 0x20);
  return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') ||
         std::string_view("+/\\-_").find(c) != std::string_view::npos;
}

// The "=" of "data=AQID" is no padding.
std::size_t padding_of(std::string_view rest) {
  const std::size_t size = std::min(rest.find_first_not_of('='), rest.size());
  return size < rest.size() && is_base64_character(rest[size]) ? 0 : size;
}

std::vector<keyed_value> keyed_values(std::string_view line) {
  constexpr std::size_t max_values = 256;
  constexpr std::size_t max_key_size = 32;
  std::vector<keyed_value> values;
  std::string key;
  while (values.size() < max_values) {
    line = {std::ranges::find_if(line, is_base64_character), line.end()};
    if (line.empty()) break;
    auto size = static_cast<std::size_t>(std::ranges::find_if_not(line, is_base64_character) -
                                         line.begin());
    // Such a word is a key even if a quote follows it.
    if (const std::size_t padded = size + padding_of(line.substr(size));
        !decode_base64(keyed_value{{}, line.substr(0, padded)}.digits()).empty())
      size = padded;
    const std::string_view text = line.substr(0, size);
    if (size >= 4) values.push_back({key, text});
    key = size > max_key_size || text[0] < 'A' ? "" : text;
    line.remove_prefix(size);
  }
  return values;
}

bool names_data(const std::string& key) {
  static const RE2 name("(?i)data|payload|value|raw|b(?:ase)?64|frame|packet|bytes", RE2::Latin1);
  return RE2::PartialMatch(key, name);
}

// The parts of a date or a time, with its zone, count as numbers.
bool is_word_or_number(std::string_view text) {
  static const RE2 pattern(
      R"([A-Z]?[a-z_-]+\d*|[\d/-]+(?:T\d\d)?|(?:\d{8}T)?\d+(?:Z|[+-]\d+)?|DEBUG|INFO|WARN)",
      RE2::Latin1);
  return RE2::FullMatch(re2_text(text), pattern);
}

using key_set = std::set<std::string>;

// Returns the values of a line that have one of the keys, the most likely message first.
std::vector<keyed_value> messages_of(std::string_view line, const key_set& keys,
                                     const key_set& labels = {}) {
  std::vector<keyed_value> values = keyed_values(line);
  std::erase_if(values, [&](const keyed_value& value) {
    return !keys.contains(value.key) || labels.contains(std::string(value.text));
  });
  const auto rank = [](const keyed_value& value) {
    return std::tuple(names_data(value.key), !is_word_or_number(value.text), value.text.size());
  };
  std::ranges::stable_sort(values, std::greater(), rank);
  return values;
}

// Returns the words that stand beside a likelier message in most lines, as the name of a sentence does.
key_set labels_of(sample_lines lines, const key_set& keys) {
  std::map<std::string_view, std::size_t> counts;
  for (const std::string& line : lines) {
    const std::vector<keyed_value> values = messages_of(line, keys);
    for (std::size_t i = 1; i < values.size(); ++i)
      if (values[i].text.size() < std::min<std::size_t>(values[0].text.size(), 9))
        ++counts[values[i].text];
  }
  key_set labels;
  for (const auto& [text, count] : counts)
    if (count >= 8 && count * 2 > lines.size()) labels.emplace(text);
  return labels;
}

class base64_parser final : public marked_parser {
 public:
  base64_parser(sample_lines marks, key_set keys, key_set labels, bool needs_padding)
      : marked_parser("log of base64", marks),
        keys_(std::move(keys)),
        labels_(std::move(labels)),
        needs_padding_(needs_padding) {}

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) return;
    const std::vector<keyed_value> values = messages_of(line, keys_, labels_);
    // One in a thousand messages of six bytes looks like a word, and more of the shorter ones do.
    if (values.empty() || (is_word_or_number(values[0].text) && !names_data(values[0].key))) {
      const bool is_alone = !values.empty() && trimmed(line) == values[0].text && line[0] != '-';
      if (is_alone && !output_.example.empty() && !bytes_of(values[0]).empty())
        return output_.bad_lines.push_back({number, "a word, or base64 that looks like one"});
      return output_.skip(line, number);
    }
    log_record record = record_for(line, values[0].text, number);
    record.bytes = bytes_of(values[0]);
    if (record.bytes.empty()) return output_.bad_lines.push_back({number, "no valid base64"});
    if (values.size() > 1 && names_data(values[0].key) == names_data(values[1].key) &&
        !is_word_or_number(values[1].text) && !bytes_of(values[1]).empty())
      output_.warn(number, "two values are base64, and the longer was read; choose with --columns");
    explain(line, "base64", record);
    output_.records.push_back(std::move(record));
  }

 private:
  [[nodiscard]] byte_string bytes_of(const keyed_value& value) const {
    const std::string digits = value.digits();
    return needs_padding_ && digits.size() % 4 != 0 ? byte_string() : decode_base64(digits);
  }

  key_set keys_;
  key_set labels_;
  bool needs_padding_;
};

bool may_have_base64(const std::string& line) {
  static const RE2 pattern(R"([\w+/]{3}=|\w==|[\w+/][G-Zg-wyz+/][\w+/]{5})", RE2::Latin1);
  return RE2::PartialMatch(line, pattern) && line.find("\\x") == line.npos;
}

// Logs of hex have tokens and names of sessions, too.
bool outweighs_hex(std::size_t messages, std::size_t named, std::size_t hex_lines) {
  return messages > hex_lines && (named > 0 || messages >= 2 * hex_lines);
}

// Returns the keys whose values vary and are base64.
key_set base64_keys(sample_lines lines, bool is_stated) {
  std::map<std::string, key_set> texts_by_key;
  for (const std::string& line : lines)
    for (const keyed_value& value : keyed_values(line))
      if (!is_word_or_number(value.text)) texts_by_key[value.key].insert(value.digits());
  key_set keys;
  for (const auto& [key, distinct] : texts_by_key) {
    const std::vector<std::string> texts(distinct.begin(), distinct.end());
    const bool is_valid = std::ranges::any_of(
        texts, [](const std::string& text) { return !decode_base64(text).empty(); });
    const bool varies = texts.size() > 1 || names_data(key) || lines.size() == 1;
    if (varies && (is_stated ? is_valid : look_like_base64(texts))) keys.insert(key);
  }
  return keys;
}

}  // namespace

parser_ptr make_base64_log(sample_lines sample, const parser_options& options) {
  if (!options.allows(encoding::base64)) return nullptr;
  if (!options.encoding && std::ranges::none_of(sample, may_have_base64)) return nullptr;
  const sample_lines lines = first_lines(sample);
  key_set keys = base64_keys(lines, options.encoding.has_value());
  if (keys.empty()) return nullptr;
  std::vector<std::string> marks;
  std::size_t named = 0;
  std::size_t hex_lines = 0;
  for (const std::string& line : lines) {
    const std::vector<keyed_value> values = messages_of(line, keys);
    const bool has_message = !values.empty() && !is_word_or_number(values[0].text);
    if (has_message) marks.push_back(marks_beside(line, values[0].text));
    if (has_message && names_data(values[0].key)) {
      ++named;
    } else if (evident_hex_bytes(line) > 0 || line.find("\\x") != line.npos) {
      ++hex_lines;
    }
  }
  if (!options.encoding && !outweighs_hex(marks.size(), named, hex_lines)) return nullptr;
  key_set labels = labels_of(lines, keys);
  return std::make_unique<base64_parser>(marks, std::move(keys), std::move(labels),
                                         !options.encoding);
}

}  // namespace troupe::logs

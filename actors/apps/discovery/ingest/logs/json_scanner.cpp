#include "actors/apps/discovery/ingest/logs/json_scanner.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>

namespace troupe::logs {
namespace {

constexpr std::size_t max_json_value_bytes = std::size_t{4} << 20U;
constexpr std::size_t max_open_entry_bytes = std::size_t{1} << 20U;
constexpr std::size_t max_json_key_bytes = 128;  // The rest is cut off.

bool is_json_word_character(char c) {
  const auto lower = static_cast<char>(c | 0x20);
  return tables::is_digit(c) || (lower >= 'a' && lower <= 'z') || c == '-' || c == '+' || c == '.';
}

// Java writes bytes with a sign, and other programs write each as a string in hex.
std::optional<std::uint8_t> byte_of_item(std::string_view item, json_member::kind type) {
  if (type == json_member::kind::text) {
    const bool has_prefix = item.starts_with("0x");
    if (!has_prefix && item.size() != 2) return std::nullopt;
    return parse_number<std::uint8_t>(item.substr(has_prefix ? 2 : 0), 16);
  }
  const std::optional<int> number = parse_number<int>(item);
  if (!number || *number < -128 || *number > 255) return std::nullopt;
  return static_cast<std::uint8_t>(*number);
}

template <class Function>
void for_each_held_item(std::string_view items, Function function) {
  for (std::size_t end = items.find(' '); end != std::string_view::npos; end = items.find(' ')) {
    function(items.substr(0, end));
    items.remove_prefix(end + 1);
  }
}

std::string without_json_escapes(std::string text) {
  if (text.find('\\') == std::string::npos) return text;
  const auto value = nlohmann::json::parse(concat({"\"", text, "\""}), nullptr, false);
  return value.is_string() ? value.get<std::string>() : text;
}

}  // namespace

void json_scanner::add(std::string_view text) {
  for (const char c : text) {
    if (error_) return;
    add_character(c);
    previous_ = c;
  }
}

void json_scanner::finish() {
  for (json_entry& entry : open_entries_) emit(entry);
}

void json_scanner::add_character(char c) {
  if (text_.size() > max_json_value_bytes) return fail_at_limit("a value has more than 4 MiB");
  if (is_in_string_) return add_to_string(c);
  is_in_comment_ = is_in_comment_ && c != '\r' && c != '\n';
  if (is_in_comment_) return;
  if (is_json_word_character(c)) return text_.push_back(c);
  if (!text_.empty()) end_word();
  if (c != '\r' && c != '\n') return add_punctuation(c);
  spans_lines_ = spans_lines_ || is_within_value();
  if (c == '\r' || previous_ != '\r') ++line_;
}

void json_scanner::add_to_string(char c) {
  if (c == '\n' || c == '\r') return fail("a string is not closed");
  const bool ends = c == '"' && !is_escaped_;
  is_escaped_ = c == '\\' && !is_escaped_;
  if (!ends) return text_.push_back(c);
  is_in_string_ = false;
  std::string text = without_json_escapes(std::exchange(text_, {}));
  if (expected_ != token::key) return add_scalar(std::move(text), json_member::kind::text);
  containers_.back().key = text.substr(0, max_json_key_bytes);
  expected_ = token::colon;
}

void json_scanner::add_punctuation(char c) {
  using namespace std::string_view_literals;
  // Between values there may be byte order marks, the record separator of RFC 7464, and the end of a file of DOS.
  constexpr std::string_view between_values = "\xef\xbb\xbf\x1e\x1a\0"sv;
  if (c == '"') {
    is_in_string_ = true;
  } else if (c == '{' || c == '[') {
    open(c == '{');
  } else if (c == '}' || c == ']') {
    close(c == '}');
  } else if (c == '#' || c == '`' || c == '/') {
    is_in_comment_ = c != '/' || previous_ == '/';
  } else if (c == ':' && expected_ == token::colon) {
    expected_ = token::value;
  } else if (c != ' ' && c != '\t' && c != ',' &&
             (is_within_value() || between_values.find(c) == std::string_view::npos)) {
    fail("a character is out of place");
  }
}

void json_scanner::end_word() {
  std::string word = std::exchange(text_, {});
  if (word == "true" || word == "false") {
    add_scalar(std::move(word), json_member::kind::boolean);
  } else if (tables::is_among(word,
                              "null NaN Infinity -Infinity")) {  // Python writes the last three.
    if (!begin_value()) return;
    release_items();
    ++containers_.back().items;
  } else if (parse_number<double>(word)) {
    add_scalar(std::move(word), json_member::kind::number);
  } else {
    fail("a word has no quotes");
  }
}

bool json_scanner::begin_value() {
  if (!is_within_value()) fail("a value stands outside of objects and arrays");
  if (expected_ != token::value) fail("a key or its colon is missing");
  if (error_) return false;
  if (containers_.back().is_object) expected_ = token::key;
  return true;
}

void json_scanner::add_scalar(std::string value, json_member::kind type) {
  if (!begin_value()) return;
  container& parent = containers_.back();
  if (parent.may_be_bytes && (parent.held_items.empty() || type == parent.held_type) &&
      byte_of_item(value, type)) {
    parent.held_type = type;
    parent.held_items.append(value).push_back(' ');
    if (parent.held_items.size() > max_json_value_bytes)
      fail_at_limit("a value has more than 4 MiB");
    return;
  }
  release_items();
  add_item(std::move(value), type, line_);
}

void json_scanner::add_item(std::string value, json_member::kind type, std::uint64_t line) {
  container& parent = containers_.back();
  const std::size_t index = parent.items++;
  add_member(
      {.key = parent.is_tuple ? concat({parent.key, "[", std::to_string(index), "]"}) : parent.key,
       .value = std::move(value),
       .type = type,
       .line = line,
       .object = parent.object});
}

void json_scanner::add_member(json_member member) {
  const json_entry& own = open_entries_.back();
  // An object stays together if it can, so that its bytes keep their time.
  const bool goes_on = !own.empty() && own.back().object == member.object;
  if (open_bytes_ > max_open_entry_bytes * (goes_on ? 2 : 1)) finish();
  open_bytes_ += sizeof(json_member) + member.key.size() + member.value.size();
  open_entries_.back().push_back(std::move(member));
}

void json_scanner::release_items() {
  container& array = containers_.back();
  array.may_be_bytes = false;
  for_each_held_item(std::exchange(array.held_items, {}), [&](std::string_view item) {
    add_item(std::string(item), array.held_type, array.line);
  });
}

void json_scanner::open(bool is_object) {
  if (containers_.size() == json_limits().max_depth)
    return fail_at_limit("it has a depth of more than 200");
  container next{.is_object = is_object,
                 .is_entry = true,
                 .object = ++objects_,
                 .may_be_bytes = !is_object,
                 .line = line_};
  if (is_within_value()) {
    if (!begin_value()) return;
    release_items();
    container& parent = containers_.back();
    ++parent.items;
    next.is_entry = !parent.is_object;
    next.is_tuple = !parent.is_object && !is_object;
    next.key = parent.key;
    if (!is_object && parent.is_object) next.object = parent.object;
  } else {
    ++top_values_;
  }
  if (next.is_entry) open_entries_.emplace_back();
  containers_.push_back(std::move(next));
  expected_ = is_object ? token::key : token::value;
}

void json_scanner::close(bool is_object) {
  if (!is_within_value() || containers_.back().is_object != is_object ||
      (is_object && expected_ != token::key))
    return fail("a bracket is out of place");
  const container closed = std::move(containers_.back());
  containers_.pop_back();
  std::string bytes;
  for_each_held_item(closed.held_items, [&](std::string_view item) {
    bytes += static_cast<char>(byte_of_item(item, closed.held_type).value_or(0));
  });
  if (!bytes.empty())
    add_member({.key = closed.key,
                .value = std::move(bytes),
                .type = json_member::kind::bytes,
                .line = closed.line,
                .object = closed.object});
  if (closed.is_entry) {
    emit(open_entries_.back());
    open_entries_.pop_back();
  }
  expected_ = is_within_value() && containers_.back().is_object ? token::key : token::value;
}

void json_scanner::emit(json_entry& entry) {
  for (const json_member& member : entry)
    open_bytes_ -= sizeof(json_member) + member.key.size() + member.value.size();
  if (!entry.empty()) entries_.push_back(std::exchange(entry, {}));
}

void json_scanner::fail_at_limit(std::string_view reason) {
  is_over_limit_ = is_over_limit_ || !error_;
  fail(concat({reason, ", which is the limit"}));
}

void json_scanner::fail(std::string_view reason) {
  if (!error_) error_ = {line_, std::string(reason)};
}

}  // namespace troupe::logs

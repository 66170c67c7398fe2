#include "actors/apps/discovery/ingest/logs/json_entries.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

namespace troupe::logs {
namespace {

constexpr std::size_t max_json_value_bytes = ingest::json_reader_options().max_string_bytes;
constexpr std::size_t max_open_entry_bytes = std::size_t{1} << 20U;
constexpr std::size_t max_json_key_bytes = 128;  // The rest is cut off.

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

}  // namespace

void json_entries::add(std::string_view text) {
  if (error_) return;
  const auto update_line = [this] {
    const std::uint64_t previous = std::exchange(line_, reader_.line());
    if (line_ != previous && is_within_value()) spans_lines_ = true;
  };
  reader_.add(text);
  while (const ingest::json_token* token = reader_.take()) {
    update_line();
    add_token(*token);
    if (error_) return;
  }
  update_line();
  if (const std::optional<ingest::json_error>& fault = reader_.error()) {
    error_ = {fault->line, fault->reason};
    is_over_limit_ = fault->type == ingest::json_error::kind::limit;
  }
}

void json_entries::finish() {
  for (json_entry& entry : open_entries_) emit(entry);
}

void json_entries::add_token(const ingest::json_token& token) {
  using enum ingest::json_token::kind;
  const std::string_view text = token.text;
  if (text.size() > max_json_value_bytes) return fail_at_size_limit();
  if (token.opens()) return open(token.type == begin_object);
  if (token.closes()) return close();
  if (token.type == key) {
    containers_.back().key = text.substr(0, max_json_key_bytes);
  } else if (token.type == string) {
    add_scalar(std::string(text), json_member::kind::text);
  } else if (token.type == true_value || token.type == false_value) {
    add_scalar(std::string(text), json_member::kind::boolean);
  } else if (tables::is_digit(text.back())) {
    add_scalar(std::string(text), json_member::kind::number);
  } else {  // null, NaN or an infinity
    release_items();
    ++containers_.back().items;
  }
}

void json_entries::add_scalar(std::string value, json_member::kind type) {
  container& parent = containers_.back();
  if (parent.may_be_bytes && (parent.held_items.empty() || type == parent.held_type) &&
      byte_of_item(value, type)) {
    parent.held_type = type;
    parent.held_items.append(value).push_back(' ');
    if (parent.held_items.size() > max_json_value_bytes) fail_at_size_limit();
    return;
  }
  release_items();
  add_item(std::move(value), type, line_);
}

void json_entries::add_item(std::string value, json_member::kind type, std::uint64_t line) {
  container& parent = containers_.back();
  const std::size_t index = parent.items++;
  add_member(
      {.key = parent.is_tuple ? concat({parent.key, "[", std::to_string(index), "]"}) : parent.key,
       .value = std::move(value),
       .type = type,
       .line = line,
       .object = parent.object});
}

void json_entries::add_member(json_member member) {
  const json_entry& own = open_entries_.back();
  // An object stays together if it can, so that its bytes keep their time.
  const bool goes_on = !own.empty() && own.back().object == member.object;
  if (open_bytes_ > max_open_entry_bytes * (goes_on ? 2 : 1)) finish();
  open_bytes_ += sizeof(json_member) + member.key.size() + member.value.size();
  open_entries_.back().push_back(std::move(member));
}

void json_entries::release_items() {
  container& array = containers_.back();
  array.may_be_bytes = false;
  for_each_held_item(std::exchange(array.held_items, {}), [&](std::string_view item) {
    add_item(std::string(item), array.held_type, array.line);
  });
}

void json_entries::open(bool is_object) {
  container next{.is_object = is_object,
                 .is_entry = true,
                 .object = ++objects_,
                 .may_be_bytes = !is_object,
                 .line = line_};
  if (is_within_value()) {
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
}

void json_entries::close() {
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
}

void json_entries::emit(json_entry& entry) {
  for (const json_member& member : entry)
    open_bytes_ -= sizeof(json_member) + member.key.size() + member.value.size();
  if (!entry.empty()) entries_.push_back(std::exchange(entry, {}));
}

void json_entries::fail_at_size_limit() {
  error_ = {line_, "a value has more than 4 MiB, which is the limit"};
  is_over_limit_ = true;
}

}  // namespace troupe::logs

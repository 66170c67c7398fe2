#include "actors/apps/discovery/ingest/logs/late_sender.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

bool is_placeholder(std::string_view sender) {
  static const RE2 words(
      R"((?i)[[:punct:]\s]*(?:unknown|undefined|none|null|nil|n/?a)?[[:punct:]\s]*)", RE2::Latin1);
  return RE2::FullMatch(re2_text(sender), words) && !direction_of_mark(sender, false);
}

// Whether a value is the other party to the one that the sample has under this key.
bool is_other_sender(const awaited_key& key, std::string_view sender) {
  const std::optional<direction> first = direction_of_mark(key.value, false);
  if (!first)
    return !is_placeholder(sender) && !is_placeholder(key.value) &&
           !is_same_sender(sender, key.value);
  const std::optional<direction> second = direction_of_mark(sender, false);
  if (!second || second == first) return false;
  // As in the sample, two words under any other key must be a pair, such as "request" and "response".
  const std::array words{key.value, std::string(sender)};
  return key.is_named || std::ranges::min(count_directions(direction_reader(words), words)) > 0;
}

}  // namespace

bool is_same_sender(std::string_view a, std::string_view b) {
  const auto plain = [](std::string_view name) {
    name = trimmed(name);
    if (name.ends_with('.')) name.remove_suffix(1);
    return composed(name);
  };
  return a == b || equal_ignoring_case(plain(a), plain(b));
}

late_sender::late_sender(std::vector<awaited_key> keys) : keys_(std::move(keys)) {
  // Under any other name, a word such as "read" or "device" is no sender until its opposite comes.
  const auto server = std::ranges::find_if(keys_, [](const awaited_key& key) {
    return key.is_in_all_entries &&
           direction_of_mark(key.value, !key.is_named) == direction::server_to_client;
  });
  if (server == keys_.end()) return;
  chosen_ = *server;
  first_ = direction::server_to_client;
}

void late_sender::observe(const json_member& member, bool is_new_name) {
  if (key().empty()) choose_key(member, is_new_name);
  if (member.key == key() && second_.empty() && chosen_.is_in_all_entries &&
      is_other_sender(chosen_, member.value))
    second_ = member.value;
}

void late_sender::choose_key(const json_member& member, bool is_new_name) {
  const awaited_key fresh{.name = member.key, .value = {}, .is_named = true};
  const auto known = std::ranges::find(keys_, member.key, &awaited_key::name);
  if (known == keys_.end() && !is_new_name) return;
  const awaited_key& candidate = known == keys_.end() ? fresh : *known;
  const bool has_server = candidate.is_in_all_entries ? is_other_sender(candidate, member.value)
                                                      : direction_of_mark(member.value, false) ==
                                                            direction::server_to_client;
  if (has_server) chosen_ = candidate;
}

std::optional<direction> late_sender::direction_of(std::string_view sender) const {
  const std::optional<direction> mark = direction_of_mark(sender, false);
  // The messages without the key have a sender too, so only a mark tells which one this is.
  if (!chosen_.is_in_all_entries) return mark;
  const auto is_like = [&](std::string_view known) {
    return is_same_sender(sender, known) || (mark && mark == direction_of_mark(known, false));
  };
  if (is_like(chosen_.value)) return first_;
  if (second_.empty() || !is_like(second_)) return std::nullopt;
  return first_ == direction::client_to_server ? direction::server_to_client
                                               : direction::client_to_server;
}

bool late_sender::explains(const json_member& member) const {
  if (!key().empty() && member.key == key()) return direction_of(member.value).has_value();
  return std::ranges::any_of(keys_, [&](const awaited_key& awaited) {
    return awaited.is_in_all_entries && awaited.name == member.key &&
           is_same_sender(awaited.value, member.value);
  });
}

bool late_sender::is_swapped() const {
  return chosen_.is_in_all_entries &&
         direction_of_mark(chosen_.value, false).value_or(first_) != first_;
}

}  // namespace troupe::logs

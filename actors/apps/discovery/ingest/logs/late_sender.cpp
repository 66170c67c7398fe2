#include "actors/apps/discovery/ingest/logs/late_sender.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"

namespace troupe::logs {

bool is_same_sender(std::string_view a, std::string_view b) {
  const auto plain = [](std::string_view name) {
    name = trimmed(name);
    if (name.ends_with('.')) name.remove_suffix(1);
    return composed(name);
  };
  return a == b || equal_ignoring_case(plain(a), plain(b));
}

late_sender::late_sender(std::vector<awaited_key> keys) : keys_(std::move(keys)) {
  // Under any other name, a word such as "device" is no sender until its opposite comes.
  const auto server = std::ranges::find_if(keys_, [](const awaited_key& key) {
    return key.is_in_all_entries &&
           direction_of_mark(key.value, !key.is_named) == direction::server_to_client;
  });
  if (server == keys_.end()) return;
  chosen_ = *server;
  first_ = direction::server_to_client;
}

void late_sender::observe(const json_member& member, bool is_new_name) {
  if (!key().empty()) return;
  const awaited_key fresh{.name = member.key, .value = {}, .is_named = true};
  const auto known = std::ranges::find(keys_, member.key, &awaited_key::name);
  if (known == keys_.end() && !is_new_name) return;
  const awaited_key& candidate = known == keys_.end() ? fresh : *known;
  if (direction_by(candidate, member.value) == direction::server_to_client) chosen_ = candidate;
}

std::optional<direction> late_sender::direction_of(std::string_view sender) const {
  return direction_by(chosen_, sender);
}

std::optional<direction> late_sender::direction_by(const awaited_key& key,
                                                   std::string_view sender) const {
  if (sender.empty()) return std::nullopt;
  // The messages without the key have a sender too, so only a mark tells which one this is.
  if (!key.is_in_all_entries) return direction_of_mark(sender, false);
  if (is_same_sender(sender, key.value)) return first_;
  const std::optional<direction> mark = direction_of_mark(sender, false);
  if (!mark && !key.is_named) return std::nullopt;
  if (mark && mark == direction_of_mark(key.value, false)) return first_;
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

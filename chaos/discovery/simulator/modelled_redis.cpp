#include "chaos/discovery/simulator/modelled_redis.hpp"

#include <charconv>

#include "chaos/engine/base/seeded_rng.hpp"

namespace troupe::chaos {

namespace {

using cache::redis_reply;

redis_reply status_reply(std::string text) {
  return {.type = redis_reply::kind::status, .text = std::move(text)};
}

redis_reply string_reply(std::string text) {
  return {.type = redis_reply::kind::string, .text = std::move(text)};
}

redis_reply integer_reply(std::int64_t number) {
  return {.type = redis_reply::kind::integer, .integer = number};
}

/// Returns 0 for a word that is not a number.
std::uint64_t number_in(const std::string& word) {
  std::uint64_t number = 0;
  std::from_chars(word.data(), word.data() + word.size(), number);
  return number;
}

}  // namespace

modelled_redis::slot_and_key modelled_redis::locate(const std::string& key) const {
  return {seeded_rng(0, key).below(scan_slots_), key};
}

const modelled_redis::entry* modelled_redis::find(const std::string& key, time_point now) const {
  const auto found = entries_.find(locate(key));
  return found != entries_.end() && now < found->second.expires ? &found->second : nullptr;
}

redis_reply modelled_redis::execute(const cache::redis_command& command, bool& is_authenticated,
                                    time_point now) {
  const auto is = [&](std::string_view name, std::size_t words) {
    return command.size() == words && command[0] == name;
  };
  if (is("AUTH", 2)) {
    if (password_.empty()) return error_reply("ERR no password is set");
    is_authenticated = command[1] == password_;
    return is_authenticated ? status_reply("OK") : error_reply("WRONGPASS");
  }
  if (!is_authenticated && !password_.empty()) return error_reply("NOAUTH");
  if (is("PING", 1)) return status_reply("PONG");
  if (is("GET", 2)) {
    const auto* found = find(command[1], now);
    return found != nullptr ? string_reply(found->value) : redis_reply{};
  }
  if (is("PTTL", 2)) {
    const auto* found = find(command[1], now);
    if (found == nullptr) return integer_reply(-2);
    return integer_reply(
        std::chrono::ceil<std::chrono::milliseconds>(found->expires - now).count());
  }
  if (is("SET", 5) && command[3] == "PX" && number_in(command[4]) > 0) {
    const std::chrono::milliseconds ttl(static_cast<std::int64_t>(number_in(command[4])));
    entries_[locate(command[1])] = {command[2], now + ttl};
    return status_reply("OK");
  }
  if (is("SCAN", 6) && command[2] == "MATCH" && command[4] == "COUNT") return scan(command, now);
  if (command.size() > 1 && command[0] == "UNLINK") {
    std::size_t removed = 0;
    for (std::size_t i = 1; i < command.size(); ++i) removed += entries_.erase(locate(command[i]));
    return integer_reply(static_cast<std::int64_t>(removed));
  }
  return error_reply("ERR syntax error");
}

// The cursor is the first slot of the step. A pattern may have one star, at its end.
redis_reply modelled_redis::scan(const cache::redis_command& command, time_point now) const {
  const auto first = number_in(command[1]);
  const auto end = first + number_in(command[5]);
  const std::string_view pattern = command[3];
  redis_reply keys{.type = redis_reply::kind::array};
  for (auto position = entries_.lower_bound({first, ""});
       position != entries_.end() && position->first.first < end; ++position) {
    const auto& key = position->first.second;
    const bool matches = pattern.ends_with('*')
                             ? key.starts_with(pattern.substr(0, pattern.size() - 1))
                             : key == pattern;
    if (matches && now < position->second.expires) keys.elements.push_back(string_reply(key));
  }
  return {.type = redis_reply::kind::array,
          .elements = {string_reply(std::to_string(end < scan_slots_ ? end : 0)), std::move(keys)}};
}

}  // namespace troupe::chaos

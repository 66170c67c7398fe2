#include "runtime/bridge/held_messages.hpp"

#include <utility>

namespace troupe::bridge {

void held_messages::add(const path& way, std::unique_ptr<held_message> message, time_point now) {
  if (way.source == local_source && amount_of(local_source).messages >= max_messages)
    return message->drop();
  const auto [position, is_new] = queues_.try_emplace(way);
  queue& waiting = position->second;
  if (is_new) waiting.since = now;
  amount& total = amounts_[way.source];
  ++total.messages;
  total.bytes += message->bytes;
  waiting.messages.push_back(std::move(message));
  if (waiting.stuck_key) retry(way.source, waiting, now);
}

void held_messages::retry(time_point now) {
  for (auto next = queues_.begin(); next != queues_.end();) {
    queue& waiting = next->second;
    retry(next->first.source, waiting, now);
    const bool stays_stuck = waiting.stuck_key && now - waiting.since < max_wait;
    next = waiting.messages.empty() && !stays_stuck ? queues_.erase(next) : std::next(next);
  }
}

void held_messages::retry(std::uint64_t source, queue& waiting, time_point now) {
  for (; !waiting.messages.empty(); waiting.messages.pop_front()) {
    held_message& first = *waiting.messages.front();
    const bool is_delivered = first.try_deliver();
    if (!is_delivered && !waiting.stuck_key) {
      if (now - waiting.since < max_wait) return;
      waiting.stuck_key = first.key;
    }
    if (!is_delivered) first.drop();
    if (!waiting.stuck_key || waiting.stuck_key == first.key) {
      waiting.since = now;
      if (is_delivered) waiting.stuck_key.reset();
    }
    amount& total = amounts_.at(source);
    total.bytes -= first.bytes;
    if (--total.messages == 0) amounts_.erase(source);
  }
}

void held_messages::force_all() {
  amounts_.clear();
  for (const auto& [way, waiting] : std::exchange(queues_, {})) {
    for (const auto& message : waiting.messages) message->force();
  }
}

held_messages::amount held_messages::amount_of(std::uint64_t source) const {
  const auto found = amounts_.find(source);
  return found == amounts_.end() ? amount() : found->second;
}

// What a connection sends to a group of this node reaches the members from the local source.
bool held_messages::must_pause(std::uint64_t source, bool awaits_responses) const {
  if (amount_of(local_source).messages >= max_messages / 2) return true;
  const amount total = amount_of(source);
  return awaits_responses ? total.messages >= max_messages || total.bytes >= max_bytes
                          : total.messages > 0;
}

}  // namespace troupe::bridge

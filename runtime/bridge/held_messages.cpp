#include "runtime/bridge/held_messages.hpp"

#include <utility>

namespace troupe::bridge {

void held_messages::add(const path& way, std::unique_ptr<held_message> message, time_point now) {
  if (const auto stuck = stuck_.find(way); stuck != stuck_.end()) {
    const bool is_delivered = message->try_deliver();
    const bool stays_stuck = now - std::exchange(stuck->second, now) < max_wait &&
                             (!is_delivered || message->is_receiver_stalled());
    if (stays_stuck && !is_delivered) return message->drop();
    if (!stays_stuck) stuck_.erase(stuck);
    if (is_delivered) return;
  }
  if (way.source == local_source && amount_of(local_source).messages >= 2 * max_messages)
    return message->drop();
  amount& total = amounts_[way.source];
  if (++total.messages == 1) total.last_progress = now;
  total.bytes += message->bytes;
  queues_[way].push_back(std::move(message));
}

void held_messages::retry(time_point now) {
  constexpr std::size_t max_refusals = 64;
  auto next = queues_.lower_bound(next_);
  for (std::size_t refusals = 0; refusals < std::min(max_refusals, queues_.size());) {
    if (next == queues_.end()) next = queues_.begin();
    const bool is_empty = deliver(next->first.source, next->second, now);
    next = is_empty ? queues_.erase(next) : std::next(next);
    if (!is_empty) ++refusals;
  }
  next_ = next == queues_.end() ? path() : next->first;

  for (auto source = amounts_.begin(); source != amounts_.end();) {
    amount& total = source->second;
    total.is_awaited = now < total.awaited_until;
    const bool is_stuck = now - total.last_progress >= max_wait;
    if (is_stuck) drop_all(source->first, now);
    source = is_stuck || total.messages == 0 ? amounts_.erase(source) : std::next(source);
  }
}

// It outlasts the gap between two calls of a handler.
void held_messages::note_awaited(std::uint64_t source, time_point now) {
  const auto found = amounts_.find(source);
  if (found != amounts_.end()) found->second.awaited_until = now + std::chrono::seconds(1);
}

std::size_t held_messages::size() const noexcept {
  std::size_t out = 0;
  for (const auto& [source, total] : amounts_) out += total.messages;
  return out;
}

bool held_messages::deliver(std::uint64_t source, queue& waiting, time_point now) {
  amount& total = amounts_.at(source);
  for (; !waiting.empty() && waiting.front()->try_deliver(); waiting.pop_front()) {
    --total.messages;
    total.bytes -= waiting.front()->bytes;
    if (!total.hides_response() && !waiting.front()->is_receiver_stalled())
      total.last_progress = now;
  }
  return waiting.empty();
}

void held_messages::drop_all(std::uint64_t source, time_point now) {
  std::erase_if(stuck_, [&](const auto& stuck) { return now - stuck.second >= max_wait; });
  for (auto next = queues_.lower_bound({source});
       next != queues_.end() && next->first.source == source; next = queues_.erase(next)) {
    for (const auto& message : next->second) message->drop();
    stuck_[next->first] = now;
  }
}

void held_messages::force_all() {
  amounts_.clear();
  for (const auto& [way, waiting] : std::exchange(queues_, {})) {
    for (const auto& message : waiting) message->force();
  }
}

held_messages::amount held_messages::amount_of(std::uint64_t source) const {
  const auto found = amounts_.find(source);
  return found == amounts_.end() ? amount() : found->second;
}

// What a connection sends to a group of this node reaches the members from the local source.
bool held_messages::must_pause(std::uint64_t source) const {
  return amount_of(source).is_full() || amount_of(local_source).is_full();
}

}  // namespace troupe::bridge

#include "runtime/cluster/calls/open_messages.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/membership/service_directory.hpp"

namespace troupe::cluster {

std::uint64_t open_messages::receiver_hash(std::string_view service, std::string_view key) {
  return mix(stable_hash(service), stable_hash(key));
}

bool open_messages::has_any(std::uint64_t receiver) const {
  const std::lock_guard hold(lock_);
  return by_receiver_.contains(receiver);
}

bool open_messages::has_marks(std::uint64_t receiver) const {
  const std::lock_guard hold(lock_);
  const auto found = by_receiver_.find(receiver);
  return found != by_receiver_.end() && found->second.marks > 0;
}

void open_messages::add_mark(std::uint64_t receiver) {
  const std::lock_guard hold(lock_);
  ++by_receiver_[receiver].marks;
  ++total_;
}

result<open_messages::admitted_send> open_messages::add_send(std::uint64_t receiver,
                                                             std::size_t bytes,
                                                             detail::send_mode mode) {
  const std::lock_guard hold(lock_);
  const auto position = by_receiver_.try_emplace(receiver).first;
  amount& own = position->second;
  const bool may_wait = mode == detail::send_mode::if_room;
  const std::size_t divisor = may_wait ? 2 : 1;
  if (std::max(sends(), 2 * own.sends) >= max_sends / divisor ||
      std::max(bytes_, 2 * own.bytes) >= max_bytes_ / divisor ||
      (may_wait && own.sends >= enough_sends)) {
    if (own.sends + own.marks == 0) by_receiver_.erase(position);
    return on_the_way({errc::overloaded,
                       "as many sends wait for the cluster as may: use send_when_ready",
                       std::chrono::milliseconds(100)});
  }
  if (own.latest.round != round_) {
    if (own.latest.count > 0) own.earlier.push_back(own.latest);
    own.latest = {.round = round_};
  }
  ++own.latest.count;
  ++own.sends;
  own.bytes += bytes;
  bytes_ += bytes;
  ++sends_;
  ++total_;
  return admitted_send{own.group.lock(), own.posts};
}

std::uint64_t open_messages::end_round() {
  const std::scoped_lock hold(lock_);
  return sends_ == 0 ? 0 : ++round_;
}

bool open_messages::has_sends_before(std::uint64_t round, std::uint64_t receiver) const {
  const std::scoped_lock hold(lock_);
  const auto found = by_receiver_.find(receiver);
  if (found == by_receiver_.end() || found->second.sends == 0) return false;
  const amount& own = found->second;
  return (own.earlier.empty() ? own.latest : own.earlier.front()).round < round;
}

void open_messages::amount::end_oldest(std::size_t count) {
  while (count > 0 && !earlier.empty()) {
    const std::size_t ended = std::min(count, earlier.front().count);
    count -= ended;
    earlier.front().count -= ended;
    if (earlier.front().count == 0) earlier.pop_front();
  }
  latest.count -= count;
}

void open_messages::note_group(std::uint64_t receiver, const admitted_send& first,
                               const std::shared_ptr<open_send_group>& group) {
  const std::lock_guard hold(lock_);
  const auto found = by_receiver_.find(receiver);
  if (found == by_receiver_.end()) return;
  amount& own = found->second;
  own.group = own.posts++ == first.posts ? group : nullptr;
}

void open_messages::remove(std::uint64_t receiver, std::size_t amount::* kind, std::size_t count,
                           std::size_t bytes) {
  const std::lock_guard hold(lock_);
  amount& own = by_receiver_.at(receiver);
  own.bytes -= bytes;
  bytes_ -= bytes;
  total_ -= count;
  own.*kind -= count;
  if (kind == &amount::sends) own.end_oldest(count);
  if (own.sends + own.marks == 0) by_receiver_.erase(receiver);
}

void open_messages::remove_mark(std::uint64_t receiver) { remove(receiver, &amount::marks, 1, 0); }

void open_messages::remove_sends(std::uint64_t receiver, std::size_t count, std::size_t bytes) {
  remove(receiver, &amount::sends, count, bytes);
  sends_ -= count;
}

}  // namespace troupe::cluster

#pragma once

#include "runtime/service/keys/key_steps.hpp"

namespace troupe::detail {

/// The messages that wait for the keys of one service: their bounds, the deadlines of calls, and which calls to shed.
///
/// Sends and outside calls have a bound each, so that neither shuts out the other. Nested calls and notices belong to
/// accepted work, and may exceed that of sends. One key may have half of each. A holder waits for no further room.
class key_mailboxes {
 public:
  using call_id = std::pair<time_point, std::uint64_t>;  // its deadline and its serial number

  key_mailboxes(std::size_t max_messages, std::size_t max_outside)
      : max_messages_(max_messages), max_outside_(max_outside) {}

  /// Whether the message may wait. It may take the room of a call of a larger caller.
  [[nodiscard]] error make_room(key_cell& cell, const key_message& message, bool sender_waits,
                                key_steps& steps);
  /// Moves the only message of `added`.
  void add(key_cell& cell, key_mailbox& added, key_steps& steps);
  /// Moves a message to the end of `taken`.
  void take(key_cell& cell, key_mailbox::iterator position, key_mailbox& taken);
  /// Whether the first call of the key is still worth its turn.
  [[nodiscard]] static error check_first_call(key_cell& cell, time_point now);

  /// Returns the key of the call, or null if that does not wait.
  [[nodiscard]] key_cell* fail(const call_id& call, const error& reason, key_steps& steps);
  /// The waiting call with the earliest deadline.
  [[nodiscard]] std::optional<call_id> first_call() const {
    return calls_.empty() ? std::nullopt : std::optional(calls_.begin()->first);
  }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

 private:
  [[nodiscard]] error make_room_for_call(key_cell& cell, const key_message& call, key_steps& steps);
  [[nodiscard]] error check_crowd(const key_cell& cell, const key_message& call,
                                  time_point now) const;
  void count_call(key_cell& cell, const key_message& call, bool is_added);

  const std::size_t max_messages_;
  const std::size_t max_outside_;
  std::map<call_id, std::pair<key_cell*, key_mailbox::iterator>> calls_;
  std::size_t size_ = 0;
  std::size_t outside_ = 0;
};

[[nodiscard]] error waited_too_long_for_key();

}  // namespace troupe::detail

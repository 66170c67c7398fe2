#pragma once

#include "runtime/service/keys/mailbox.hpp"
#include "runtime/service/keys/split_count.hpp"

namespace troupe::detail {

/// Counts the messages that wait in all mailboxes of one service, and decides whether another one may.
///
/// Sends and outside calls have a bound each, so that neither shuts out the other. Nested calls and notices belong to
/// accepted work, and may exceed that of sends. One key may have half of each.
///
/// Any thread may call it while it holds the lock of the mailbox. See `split_count` for `thread`.
class mailbox_bounds {
 public:
  mailbox_bounds(std::size_t threads, std::size_t max_messages, std::size_t max_outside)
      : max_messages_(max_messages),
        max_outside_(max_outside),
        messages_(threads, max_messages),
        outside_(threads, max_outside) {}

  /// For all but outside calls. A sender that waits for room leaves half of it to those that cannot.
  [[nodiscard]] bool has_room(const mailbox& box, message_kind kind,
                              bool sender_waits) const noexcept {
    std::size_t bound = kind == message_kind::send ? max_messages_ : 2 * max_messages_;
    const std::size_t own = box.waiting() - (box.calls() != nullptr ? box.calls()->outside : 0);
    // The sender's own mailbox may be what fills half of the service.
    if (sender_waits) bound -= bound / (own == 0 ? 4 : 2);
    return 2 * own < bound && messages_.is_below(bound);
  }
  [[nodiscard]] bool has_room_for_outside(const mailbox& box, const mailbox_call& call) const {
    const std::size_t own = box.calls() != nullptr && call.may_be_shed() ? box.calls()->outside : 0;
    return own < max_outside_ && outside_.is_below(max_outside_ - own);
  }

  /// Pushes a waiting message, whether there is room or not.
  void push(mailbox& box, key_message& message, std::size_t thread) {
    box.push(message, true);
    count_of(message).add(thread, 1);
  }
  /// The same for one that is no call.
  void push_send(mailbox& box, key_message& message, std::size_t thread) noexcept {
    box.push_waiting_send(message);
    messages_.add(thread, 1);
  }
  void remove(mailbox& box, key_message& message, std::size_t thread) {
    box.remove(message);
    if (message.is_waiting) count_of(message).add(thread, -1);
  }

  /// For a waiting message that `mailbox::pop_send` has removed.
  void count_popped_send(std::size_t thread) noexcept { messages_.add(thread, -1); }

  /// Needs no lock.
  [[nodiscard]] std::size_t waiting() const noexcept {
    return messages_.value() + outside_.value();
  }

 private:
  [[nodiscard]] split_count& count_of(const key_message& message) noexcept {
    return message.kind == message_kind::outside_call ? outside_ : messages_;
  }

  const std::size_t max_messages_;
  const std::size_t max_outside_;
  split_count messages_;
  split_count outside_;
};

}  // namespace troupe::detail

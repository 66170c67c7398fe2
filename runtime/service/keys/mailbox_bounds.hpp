#pragma once

#include "runtime/service/keys/mailbox.hpp"
#include "runtime/service/keys/split_count.hpp"

namespace troupe::detail {

/// Counts the messages that wait in all mailboxes of one service, and decides whether another one may.
///
/// Sends and outside calls have a bound each, so that neither shuts out the other, and so have the bytes of large sends.
/// Nested calls and notices belong to accepted work, and may exceed that of sends. A mailbox may have as much as is still
/// free, and the last 64th is only for short ones. So slow entities leave room for a quick one.
///
/// Any thread may call it while it holds the lock of the mailbox. See `split_count` for `thread`.
class mailbox_bounds {
 public:
  struct limits {
    std::size_t messages = 0;
    std::size_t outside_calls = 0;
    std::uint64_t bytes = 0;
  };

  mailbox_bounds(std::size_t threads, const limits& max)
      : max_messages_(max.messages),
        max_outside_(max.outside_calls),
        max_kilobytes_(std::min<std::uint64_t>(max.bytes / 1024, UINT32_MAX / 2)),
        messages_(threads, max.messages),
        outside_(threads, max.outside_calls) {}

  /// For all but outside calls. A sender that waits for room leaves half of it to those that cannot.
  [[nodiscard]] bool has_room(const mailbox& box, message_kind kind,
                              bool sender_waits) const noexcept {
    std::size_t bound = kind == message_kind::send ? max_messages_ : 2 * max_messages_;
    const std::size_t own = box.waiting() - (box.calls() != nullptr ? box.calls()->outside : 0);
    // The sender's own mailbox may be what fills half of the service.
    if (sender_waits) bound -= bound / (own == 0 ? 4 : 2);
    constexpr std::size_t short_mailbox = 16;
    const std::size_t kept_free = own < short_mailbox ? own : std::max(own, bound / 64);
    return own < bound && messages_.is_below(bound - kept_free);
  }
  /// Likewise for a large send. It may pass the bound once, so that no message is too large for an empty mailbox.
  [[nodiscard]] bool has_room_for_bytes(const mailbox& box, bool sender_waits) const noexcept {
    const std::uint64_t own = box.waiting_kilobytes();
    const std::uint64_t bound =
        max_kilobytes_ - (sender_waits ? max_kilobytes_ / (own == 0 ? 4 : 2) : 0);
    return kilobytes_.load(std::memory_order_relaxed) + own <= bound;
  }
  [[nodiscard]] bool has_room_for_outside(const mailbox& box, const mailbox_call& call) const {
    const std::size_t own = box.calls() != nullptr && call.may_be_shed() ? box.calls()->outside : 0;
    return own < max_outside_ && outside_.is_below(max_outside_ - own);
  }

  /// Pushes a waiting message, whether there is room or not.
  void push(mailbox& box, key_message& message, std::size_t thread) {
    box.push(message, true);
    count_of(message).add(thread, 1);
    if (message.kilobytes != 0) kilobytes_.fetch_add(message.kilobytes, std::memory_order_relaxed);
  }
  /// The same for one that is no call, and not large.
  void push_send(mailbox& box, key_message& message, std::size_t thread) noexcept {
    box.push_waiting_send(message);
    messages_.add(thread, 1);
  }
  void push_front(mailbox& box, key_message& message, std::size_t thread) noexcept {
    box.push_front(message);
    messages_.add(thread, message.count);
    if (message.kilobytes != 0) kilobytes_.fetch_add(message.kilobytes, std::memory_order_relaxed);
  }
  void extend_last(mailbox& box, std::size_t thread) noexcept {
    box.extend_last();
    messages_.add(thread, 1);
  }
  void remove(mailbox& box, key_message& message, std::size_t thread) {
    box.remove(message);
    if (!message.is_waiting) return;
    count_of(message).add(thread, -1);
    if (message.kilobytes != 0) kilobytes_.fetch_sub(message.kilobytes, std::memory_order_relaxed);
  }

  /// For a waiting message that `mailbox::pop_send` has removed.
  void count_popped_send(const key_message& message, std::size_t thread) noexcept {
    messages_.add(thread, -message.count);
  }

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
  const std::uint64_t max_kilobytes_;
  std::atomic<std::uint64_t> kilobytes_ = 0;
  split_count messages_;
  split_count outside_;
};

}  // namespace troupe::detail

#pragma once

#include <troupe/service.hpp>

#include <map>
#include <memory>
#include <string>

#include "runtime/service/keys/linked_list.hpp"

namespace troupe::detail {

enum class message_kind : std::uint8_t {
  send,
  sends,       // see `send_run`
  notice,      // a send that begins no key
  quick_call,  // It waits like a send.
  start,       // It only runs the start hook, and its content is the `actor_start`.
  timer,       // It gets its content when its turn begins.
  command,     // The cluster changes the key; see `key_command`.
  outside_call,
  nested_call,
  admitted_call  // A request of the same service waits for it.
};

/// What every message to a key begins with. A call is a `mailbox_call`. The content of the others follows this header.
struct alignas(std::max_align_t) key_message {
  key_message(message_kind its_kind, const log_context& its_ids,
              const shared_attributes& its_attributes) noexcept
      : ids(its_ids), kind(its_kind) {
    if (its_attributes) [[unlikely]]
      attributes = its_attributes;
  }

  [[nodiscard]] bool is_send() const noexcept { return kind <= message_kind::timer; }
  [[nodiscard]] bool is_call() const noexcept { return kind >= message_kind::outside_call; }

  key_message* next = nullptr;
  key_message* previous = nullptr;
  log_context ids;
  shared_attributes attributes;
  const value_operations* operations = nullptr;  // of the content; null for a call
  message_kind kind;
  bool is_waiting = false;  // see `mailbox::push`
  // It may run on a resident: it is a quick call, or a send with ids and without attributes that holds its content.
  bool is_plain = false;
  std::uint8_t count = 1;       // of its contents
  std::uint32_t kilobytes = 0;  // of a large send, which is never plain; see `held_bytes`
};

struct mailbox_call : key_message {
  using key_message::key_message;

  [[nodiscard]] const std::string& caller() const { return or_defaults(attributes).caller; }
  [[nodiscard]] bool may_be_shed() const {
    return kind != message_kind::admitted_call &&
           or_defaults(attributes).priority != call_priority::urgent;
  }

  mailbox_call* next_call = nullptr;
  mailbox_call* previous_call = nullptr;
  time_point sent;
  time_point deadline;
};

/// The calls that wait in one mailbox.
struct waiting_calls {
  linked_list<mailbox_call, &mailbox_call::next_call, &mailbox_call::previous_call> list;
  std::size_t all = 0;
  std::size_t outside = 0;
  std::size_t admitted = 0;
  std::map<std::string, std::size_t> by_caller;  // those that may be shed
  time_point overloaded_until;                   // belongs to the shedding rule
};

/// The messages of one key in the order of their arrival. Any of them can leave early, as a call does at its deadline.
/// It owns none of them, and has no bounds: see `mailbox_bounds` and shedding_rule.hpp.
///
/// Not thread-safe. Any thread may use it while it holds the lock of the key.
class mailbox {
 public:
  [[nodiscard]] key_message* first() const noexcept { return messages_.first(); }
  [[nodiscard]] key_message* last() const noexcept { return messages_.last(); }
  [[nodiscard]] key_message* before(const key_message& message) const noexcept {
    return messages_.before(message);
  }
  /// The number of messages that were pushed as waiting ones.
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }
  [[nodiscard]] std::size_t waiting_kilobytes() const noexcept { return kilobytes_; }
  /// Null if none of these is a call.
  [[nodiscard]] waiting_calls* calls() const noexcept { return calls_.get(); }

  /// A message to an idle key that is about to run is not waiting. It is then the first, and counts for no bound.
  void push(key_message& message, bool is_waiting) {
    message.is_waiting = is_waiting;
    if (is_waiting && message.is_call()) add_call(static_cast<mailbox_call&>(message));
    waiting_ += is_waiting ? 1 : 0;
    kilobytes_ += is_waiting ? message.kilobytes : 0;
    messages_.push(message);
  }
  /// The same for an empty mailbox.
  void push_only(key_message& message) noexcept { messages_.push_only(message); }
  void push_waiting_send(key_message& message) noexcept {
    message.is_waiting = true;
    ++waiting_;
    messages_.push(message);
  }
  /// For a message that is no call, and has been here or was on its way. It is a waiting one from now on.
  void push_front(key_message& message) noexcept {
    message.is_waiting = true;
    waiting_ += message.count;
    kilobytes_ += message.kilobytes;
    messages_.push_front(message);
  }
  /// The last message is a waiting `send_run`, and has got another content.
  void extend_last() noexcept {
    ++last()->count;
    ++waiting_;
  }
  /// For the first content of the first message, which that no longer counts.
  void split_first(key_message& part) noexcept {
    part.is_waiting = first()->is_waiting;
    if (first()->count == 0) messages_.remove(*first());
    messages_.push_front(part);
  }
  /// The call takes the place of the message.
  void replace(key_message& message, mailbox_call& call) {
    call.is_waiting = message.is_waiting;
    if (call.is_waiting) add_call(call);
    messages_.insert_after(message, call);
    messages_.remove(message);
  }
  /// The last message overtakes all behind this one.
  void move_last_behind(key_message& earlier) noexcept {
    key_message& moved = *last();
    if (&moved == &earlier) return;
    messages_.remove(moved);
    messages_.insert_after(earlier, moved);
  }
  /// For any but a `send_run`.
  void remove(key_message& message) {
    messages_.remove(message);
    if (!message.is_waiting) return;
    --waiting_;
    kilobytes_ -= message.kilobytes;
    if (message.is_call()) remove_call(static_cast<mailbox_call&>(message));
  }

  /// The same for the first message, if that is no call and not large.
  [[nodiscard]] key_message& pop_send() noexcept {
    key_message& message = messages_.pop();
    if (message.is_waiting) waiting_ -= message.count;
    __builtin_prefetch(messages_.first());
    return message;
  }

 private:
  void add_call(mailbox_call& call);
  void remove_call(mailbox_call& call);

  linked_list<key_message, &key_message::next, &key_message::previous> messages_;
  std::unique_ptr<waiting_calls> calls_;
  std::uint32_t waiting_ = 0;
  std::uint32_t kilobytes_ = 0;
};

}  // namespace troupe::detail

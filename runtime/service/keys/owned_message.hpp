#pragma once

#include <new>

#include "messages/large_message.hpp"
#include "runtime/service/keys/key_request.hpp"
#include "runtime/service/keys/quick_call.hpp"

// A message that is no call is one allocation: its `key_message`, and then its content. A call owns itself.

namespace troupe::detail {

/// For content that is an `any_value` already.
inline constexpr value_operations shared_content{
    .bytes = sizeof(any_value),
    .move = operations_of<any_value>.move,
    .move_back = operations_of<any_value>.move_back,
    .destructor = operations_of<any_value>.destructor,
    .share = [](void* from) { return std::move(*static_cast<any_value*>(from)); },
    .size = [](const void* value) { return marked_size(*static_cast<const any_value*>(value)); }};

[[nodiscard]] inline void* storage_of(key_message& message) noexcept { return &message + 1; }

[[nodiscard]] inline key_request& call_of(key_message& message) noexcept {
  return static_cast<key_request&>(message);
}

/// The request that a handler gets. A `send_run` has several.
[[nodiscard]] inline const void* content_of(key_message& message) noexcept {
  if (message.is_call()) return call_of(message).request.get();
  if (message.kind == message_kind::quick_call)
    return static_cast<quick_call&>(message).request.get();
  void* const storage = storage_of(message);
  return message.operations == &shared_content ? static_cast<any_value*>(storage)->get() : storage;
}

/// For a message that is no call, and has no attributes. It runs a destructor of the program, so no lock may be held.
inline void delete_plain_message(key_message& message) noexcept {
  const value_operations& operations = *message.operations;
  operations.destroy(storage_of(message));
  blocks_of_thread.put(&message, sizeof(key_message) + operations.bytes);
}

/// It leaves a call alone, which must still exist.
struct message_deleter {
  void operator()(key_message* message) const noexcept {
    if (message->is_call() || message->kind == message_kind::quick_call) return;
    message->attributes.reset();
    delete_plain_message(*message);
  }
};
using owned_message = std::unique_ptr<key_message, message_deleter>;

[[nodiscard]] inline std::uint32_t kilobytes_of(const void* content,
                                                const value_operations& operations) {
  if (operations.size == nullptr) return 0;
  return static_cast<std::uint32_t>(
      std::min<std::size_t>(operations.size(content) / 1024, 1U << 28U));
}

/// Moves from `content`.
[[nodiscard]] inline owned_message make_message(message_kind kind, const log_context& ids,
                                                const shared_attributes& attributes, void* content,
                                                const value_operations& operations) {
  void* const memory = blocks_of_thread.take(sizeof(key_message) + operations.bytes);
  auto* const message = ::new (memory) key_message(kind, ids, attributes);
  message->operations = &operations;
  operations.move(content, storage_of(*message));
  if (operations.size != nullptr)
    message->kilobytes = kilobytes_of(storage_of(*message), operations);
  return owned_message(message);
}

/// For a message of the runtime.
[[nodiscard]] inline owned_message make_message(message_kind kind, any_value content) {
  return make_message(kind, {}, nullptr, &content, shared_content);
}

}  // namespace troupe::detail

#include "runtime/service/keys/key_cell.hpp"

#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

/// A send continues the trace of the running handler.
const log_context& ids_of_sender() noexcept {
  static constexpr log_context none{};
  return call_of_thread == nullptr ? none : call_of_thread->ids;
}

[[gnu::noinline]] error count_lost_send(const entity_cell& cell, error problem, send_mode mode) {
  if (mode != send_mode::if_room || problem.code != errc::overloaded) cell.losses()->count(problem);
  return not_run(std::move(problem));
}

[[gnu::noinline]] error post_with_checks(entity_cell& cell, key_message* fresh, send_mode mode) {
  owned_message message(fresh);
  error problem =
      prepare_message(cell.host(), message->ids.request, message->ids.trace, message->attributes);
  if (problem) return count_lost_send(cell, std::move(problem), mode);
  message->is_plain = message->kind == message_kind::send && !message->attributes &&
                      message->operations != &shared_content && message->kilobytes == 0;
  if (message->is_plain && key_turns::try_accept_send(cell, *message, mode == send_mode::if_room)) {
    std::ignore = message.release();
    return problem;
  }
  const delivery outcome =
      cell.keys().turns().accept(cell, message, mode == send_mode::if_room, problem);
  if (outcome == delivery::accepted) return problem;
  if (outcome == delivery::left_to_cluster) return only_for_cluster();
  return count_lost_send(cell, std::move(problem), mode);
}

burst_memory::place place_in_burst(const entity_cell& cell, const value_operations& operations) {
  return bursts_of_thread.take(&cell, cell.hash, sizeof(key_message) + operations.bytes);
}

/// See `key_message::is_plain`.
key_message& make_plain_send(const entity_cell& cell, const log_context& ids, void* content,
                             const value_operations& operations) {
  key_message& message = *make_message(message_kind::send, ids, nullptr, content, operations,
                                       place_in_burst(cell, operations))
                              .release();
  message.is_plain = message.kilobytes == 0;
  return message;
}

[[gnu::noinline, gnu::flatten]] error post_to_cell(entity_cell& cell, void* content,
                                                   const value_operations& operations,
                                                   const shared_attributes& attributes,
                                                   send_mode mode) {
  const message_kind kind = mode == send_mode::if_alive ? message_kind::notice : message_kind::send;
  key_message* const message = make_message(kind, ids_of_sender(), attributes, content, operations,
                                            place_in_burst(cell, operations))
                                   .release();
  if (message->ids.request && !attributes &&
      cell.keys().turns().try_accept(cell, *message, kind, mode == send_mode::if_room)) [[likely]]
    return {};
  return post_with_checks(cell, message, mode);
}

/// The ids of the running handler, unless it has none or its sends are held.
const log_context* ids_for_plain_send() noexcept {
  const running_call* const call = call_of_thread;
  return call != nullptr && call->ids.request && !is_output_held() ? &call->ids : nullptr;
}

}  // namespace

entity_cell::entity_cell(local_keys& keys, std::string&& its_name, std::uint32_t its_hash,
                         bool was_spawned) noexcept
    : hosted_client(&keys), hash(its_hash), is_spawned(was_spawned), name(std::move(its_name)) {}

// The keys may end with their last cell, whose remaining members do not need them.
entity_cell::~entity_cell() { keys().directory().forget(*this); }

local_keys& entity_cell::keys() const noexcept {
  // It has no room for a second pointer.
  return static_cast<local_keys&>(const_cast<client_home&>(home()));
}

error entity_cell::post(any_value&& message, const shared_attributes& attributes, send_mode mode) {
  if (is_output_held()) [[unlikely]]
    return hold_send(*this, std::move(message), attributes, mode);
  return post_to_cell(*this, &message, shared_content, attributes, mode);
}

[[gnu::hot, gnu::flatten]] error entity_cell::post_moved(void* message,
                                                         const value_operations& operations,
                                                         const shared_attributes& attributes) {
  const log_context* const ids = ids_for_plain_send();
  if (ids == nullptr || attributes) [[unlikely]] {
    if (is_output_held()) return hold_moved(*this, message, operations, attributes);
    return post_to_cell(*this, message, operations, attributes, send_mode::plain);
  }
  key_message& fresh = make_plain_send(*this, *ids, message, operations);
  if (key_turns::try_accept_send(*this, fresh, false)) [[likely]]
    return {};
  return post_with_checks(*this, &fresh, send_mode::plain);
}

[[gnu::hot, gnu::flatten]] bool entity_cell::try_post(void* message,
                                                      const value_operations& operations) {
  const log_context* const ids = ids_for_plain_send();
  if (ids == nullptr) return false;
  key_message& fresh = make_plain_send(*this, *ids, message, operations);
  if (key_turns::try_accept_send(*this, fresh, true)) return true;
  const owned_message rejected(&fresh);
  operations.destroy(message);
  operations.move(storage_of(*rejected), message);
  return false;
}

error entity_cell::try_send(outgoing_request& request, key_callback& done) {
  error problem = prepare_message(host(), request.id, request.trace, request.attributes);
  if (!problem &&
      keys().requests().call(*this, request, done, problem) == delivery::left_to_cluster)
    return only_for_cluster();
  return problem;
}

[[gnu::hot]] std::shared_ptr<suspension::state> entity_cell::send_awaited(planned_call& call,
                                                                          task_frame& frame) {
  const call_context& context = frame.context();
  if (keys().is_restricted() || call.attributes || !context.id() || is_output_held())
    return nullptr;
  return keys().requests().await(*this, call, frame);
}

std::shared_ptr<service_client> entity_cell::client_of_key(std::optional<std::string>&& key) const {
  return find_key_client(keys(), std::move(key));
}

std::shared_ptr<service_client> entity_cell::by_routing_key() const { return client_of_key(name); }

error entity_cell::watch_key(const std::shared_ptr<service_client>& watcher,
                             const any_value& notice) {
  if (const actor_network* const cluster = is_spawned ? keys().cluster() : nullptr) {
    if (std::optional<error> outcome = cluster->watch(*this, watcher, notice))
      return *std::move(outcome);
  }
  if (is_output_held()) return hold_watch(*this, watcher, notice);
  return keys().watches().add(*this, watcher, notice, false);
}

void entity_cell::unwatch_key(const std::shared_ptr<service_client>& watcher) {
  if (const actor_network* const cluster = is_spawned ? keys().cluster() : nullptr)
    cluster->unwatch(*this, watcher);
  if (!is_output_held()) return key_watches::cancel(*this, *watcher);
  std::ignore =
      hold_effect(*this, [this, watcher](service_client& /*own*/) {  // It counts a failure.
        key_watches::cancel(*this, *watcher);
        return error();
      });
}

std::shared_ptr<service_client> entity_cell::spawn(spawn_order& order) {
  return keys().spawn(order);
}

service_address entity_cell::address() const { return keys().address(); }

void entity_cell::count_rejection() { keys().parts().runners->count_rejection(); }

std::shared_ptr<lost_messages> entity_cell::losses() const {
  return keys().parts().runners->losses();
}

}  // namespace troupe::detail

#include "runtime/service/keys/key_cell.hpp"

#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/key_client.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/send_run.hpp"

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

[[gnu::noinline, gnu::flatten]] error post_to_cell(entity_cell& cell, void* content,
                                                   const value_operations& operations,
                                                   const shared_attributes& attributes,
                                                   send_mode mode) {
  const message_kind kind = mode == send_mode::if_alive ? message_kind::notice : message_kind::send;
  const bool sender_waits = mode == send_mode::if_room;
  owned_message message = make_message(kind, ids_of_sender(), attributes, content, operations);
  if (!message->ids.request || attributes) {
    if (error problem =
            prepare_message(cell.host(), message->ids.request, message->ids.trace, attributes))
      return count_lost_send(cell, std::move(problem), mode);
  }
  message->is_plain = kind == message_kind::send && !attributes && &operations != &shared_content &&
                      message->kilobytes == 0;
  if (cell.keys().turns().try_accept(cell, *message, kind, sender_waits)) {
    std::ignore = message.release();
    return {};
  }
  error problem;
  const delivery outcome = cell.keys().turns().accept(cell, message, sender_waits, problem);
  if (outcome == delivery::accepted) return problem;
  if (outcome == delivery::left_to_cluster) return only_for_cluster();
  return count_lost_send(cell, std::move(problem), mode);
}

/// Moves from `sent`. See `key_message::is_plain`.
key_message& make_plain_send(spare_blocks& blocks, const log_context& ids, void* sent,
                             const value_operations& operations) {
  auto* const message = ::new (blocks.take(sizeof(key_message) + operations.bytes))
      key_message(message_kind::send, ids, nullptr);
  message->operations = &operations;
  message->is_plain = true;
  operations.move(sent, storage_of(*message));
  return *message;
}

[[gnu::noinline]] bool take_back(key_message& message, void* sent) {
  const value_operations& operations = *message.operations;
  operations.move_back(storage_of(message), sent);
  blocks_of_thread.put(&message, sizeof(key_message) + operations.bytes);
  return false;
}

/// Null if the running code has none, or if its sends are held.
const log_context* ids_for_plain_send() noexcept {
  const running_call* const call = call_of_thread;
  return call != nullptr && call->ids.request && !is_output_held() ? &call->ids : nullptr;
}

[[gnu::hot, gnu::noinline, gnu::flatten]] bool post_to_mailbox(entity_cell& cell, void* sent,
                                                               const value_operations& operations,
                                                               bool sender_waits) {
  key_message& message = make_plain_send(blocks_of_thread, call_of_thread->ids, sent, operations);
  return (kilobytes_of(storage_of(message), operations) == 0 &&
          key_turns::try_accept_send(cell, message, sender_waits)) ||
         take_back(message, sent);
}

/// For a content in a run that its mailbox has not counted.
[[gnu::noinline]] bool end_burst(burst& own, void* content, void* sent) {
  own.operations->move_back(content, sent);
  own.end_run();
  own.receiver = nullptr;
  return false;
}

// The runs of a burst begin small, since it may be short.
[[gnu::noinline, gnu::flatten]] bool begin_run(entity_cell& cell, void* sent,
                                               const value_operations& operations,
                                               bool sender_waits) {
  const log_context* const ids = &call_of_thread->ids;
  burst& own = bursts_of_thread.at(&cell, cell.hash);
  const std::size_t wanted =
      own.run != nullptr && own.next == own.end ? 2 * own.run->capacity() : 8;
  const std::size_t capacity = std::min(wanted, send_run::max_capacity(operations));
  own.end_run();
  if (!cell.keys().setup().takes_sends_in_bulk()) {  // An ended cell has had its address.
    own.receiver = nullptr;
    return post_to_mailbox(cell, sent, operations, sender_waits);
  }
  const bool is_like_last = std::exchange(own.operations, &operations) == &operations;
  if (std::exchange(own.request, ids->request) == ids->request && is_like_last && capacity > 1) {
    send_run& run = send_run::make(*ids, operations, capacity);
    own.run = &run;
    own.next = run.place(1);
    own.end = run.place(capacity);
    operations.move(sent, run.place(0));
    if (kilobytes_of(run.place(0), operations) == 0 &&
        key_turns::try_accept_send(cell, run, sender_waits))
      return true;
    end_burst(own, run.place(0), sent);
    run.release();
  }
  return post_to_mailbox(cell, sent, operations, sender_waits);
}

bool is_same_position(const log_context& first, const log_context& second) noexcept {
  return first.request == second.request && first.trace == second.trace &&
         first.trace.position.span == second.trace.position.span;
}

[[gnu::noinline]] bool post_after_burst(entity_cell& cell, void* sent, void* content,
                                        bool sender_waits) {
  burst& own = bursts_of_thread.at(&cell, cell.hash);
  end_burst(own, content, sent);
  return post_to_mailbox(cell, sent, *own.operations, sender_waits);
}

[[gnu::hot, gnu::noinline, gnu::flatten]] bool post_past_residents(
    entity_cell& cell, void* sent, const value_operations& operations, bool sender_waits) {
  const log_context* const ids = ids_for_plain_send();
  if (ids == nullptr) return false;
  burst& own = bursts_of_thread.at(&cell, cell.hash);
  if (own.receiver != &cell) return post_to_mailbox(cell, sent, operations, sender_waits);
  std::byte* const content = own.next;
  if (content == own.end || own.operations != &operations || !is_same_position(own.run->ids, *ids))
      [[unlikely]]
    return begin_run(cell, sent, operations, sender_waits);
  own.next += operations.bytes;
  operations.move(sent, content);
  return (kilobytes_of(content, operations) == 0 &&
          cell.keys().turns().try_extend(cell, *own.run)) ||
         post_after_burst(cell, sent, content, sender_waits);
}

[[gnu::hot, gnu::noinline, gnu::flatten]] bool post_to_resident(entity_cell& cell, void* sent,
                                                                const value_operations& operations,
                                                                bool sender_waits) {
  const log_context* const ids = ids_for_plain_send();
  loop* const near = hot_loop_of_thread.own;
  spare_blocks& blocks = blocks_of_thread;
  residence* const home =
      ids != nullptr && near != nullptr ? near->find_resident(cell.lock) : nullptr;
  if (home == nullptr) [[unlikely]]
    return post_past_residents(cell, sent, operations, sender_waits);
  key_message& message = make_plain_send(blocks, *ids, sent, operations);
  return (kilobytes_of(storage_of(message), operations) == 0 && near->send_to(*home, message)) ||
         take_back(message, sent);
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

error entity_cell::post_moved(void* message, const value_operations& operations,
                              const shared_attributes& attributes) {
  if (is_output_held()) return hold_moved(*this, message, operations, attributes);
  return post_to_cell(*this, message, operations, attributes, send_mode::plain);
}

[[gnu::hot]] bool entity_cell::try_post(void* sent, const value_operations& operations,
                                        bool sender_waits) {
  return lock.has_open_home() ? post_to_resident(*this, sent, operations, sender_waits)
                              : post_past_residents(*this, sent, operations, sender_waits);
}

error entity_cell::try_send(outgoing_request& request, key_callback& done) {
  error problem = prepare_message(host(), request.id, request.trace, request.attributes);
  if (!problem &&
      keys().requests().call(*this, request, done, problem) == delivery::left_to_cluster)
    return only_for_cluster();
  return problem;
}

[[gnu::hot, gnu::flatten]] void entity_cell::send_awaited(
    planned_call& call, task_frame& frame, std::shared_ptr<suspension::state>& wait) {
  if (!keys().is_restricted() && !call.attributes && frame.context().id() && !is_output_held())
    keys().requests().await(*this, call, frame, wait);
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

#include "runtime/service/keys/key_turns.hpp"

#include "runtime/service/keys/key_hooks.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/send_run.hpp"
#include "runtime/service/keys/stored_cell.hpp"

namespace troupe::detail {
namespace {

constexpr std::size_t active_messages_per_worker = 24;

// The callers of all nodes share the slots of the cluster, so a hot key must leave some.
bool has_room_in_cluster(const entity_cell& cell, const key_request& call, const key_setup& setup) {
  const waiting_calls* const calls = cell.mailbox.calls();
  if (!setup.cluster || calls == nullptr || !call.may_be_shed()) return true;
  const auto* const remote = envelope_of<remote_request>(call.request);
  return remote != nullptr ? remote->may_wait_behind(calls->all) : calls->all < setup.max_ahead;
}

key_destination list_in(entity_cell& cell, ready_queue queue) noexcept {
  if ((cell.listed_in & bit_of(queue)) != 0) [[unlikely]]
    return key_destination::already_listed;
  cell.listed_in |= bit_of(queue);
  return queue == ready_queue::sends ? key_destination::send_queue : key_destination::call_queue;
}

[[gnu::noinline]] void unlock_unlisted(entity_cell& cell) {
  std::shared_ptr<service_client> pin;
  if (cell.listed_in == 0 && !cell.exists()) pin.swap(cell.self);
  cell.lock.unlock();
}

bool unlock_unchanged(entity_cell& cell) noexcept {
  cell.lock.unlock();
  return false;
}

bool passes_gate_of_memory(entity_cell& cell, key_message& message) {
  const key_gate& gate = cell.keys().gate();
  return (!message.is_call() || gate.is_open_at(call_of(message).sent)) &&
         gate.admits(cell, message.kind != message_kind::notice);
}

// The gate of a service that has closed admits nothing.
[[gnu::noinline]] bool passes_open_gate(entity_cell& cell, key_message& message) {
  return cell.open_gate != 0 && !cell.is_stored() && passes_gate_of_memory(cell, message);
}

/// A key that is alive or busy is kept already.
void keep(entity_cell& cell) {
  cell.pin();
  cell.is_new = false;
}

void mark_as_queued(key_message& message) {
  if (message.is_call())
    call_of(message).reached.store(key_request::stage::waiting, std::memory_order_relaxed);
}

}  // namespace

std::size_t max_active_messages(const service_options& options) {
  return std::clamp<std::size_t>(options.waiting_limit / 4, options.worker_count(),
                                 active_messages_per_worker * options.worker_count());
}

key_turns::key_turns(local_keys& keys, const service_options& options, std::size_t threads)
    : keys_(keys),
      max_first_messages_(max_active_messages(options)),
      max_ready_calls_(std::clamp<std::size_t>(options.waiting_limit / 4, 1, 1024)),
      has_idle_time_(keys.setup().options.idle_time > duration{0}),
      takes_runs_(keys.setup().takes_sends_in_bulk()),
      bounds_(threads, {.messages = keys.setup().max_messages(),
                        .outside_calls = keys.setup().cluster ? SIZE_MAX : options.waiting_limit,
                        .bytes = keys.setup().options.max_waiting_bytes}) {}

// Other calls to an idle key always may: beyond `max_ready_calls_`, the router bounds them.
inline bool key_turns::may_go_first(message_kind kind, const loop* near) const noexcept {
  if (kind == message_kind::outside_call || kind == message_kind::nested_call) return true;
  const ready_keys& shared = keys_.scheduler().shared();
  return (kind == message_kind::admitted_call ? shared.calls() : shared.size()) <
             max_first_messages_ &&
         (near == nullptr || near->backlog() < active_messages_per_worker);
}

bool key_turns::try_accept(entity_cell& cell, key_message& message, message_kind kind,
                           bool sender_waits) {
  cell.lock.lock_quietly();
  return accept_and_unlock(cell, message, kind, sender_waits);
}

// The ring of the loop bounds these messages.
bool key_turns::try_accept_send(entity_cell& cell, key_message& message, bool sender_waits) {
  local_keys& keys = cell.keys();
  cell.lock.lock_quietly();
  if (cell.phase == key_phase::idle && cell.is_alive && !cell.is_new && cell.listed_in == 0 &&
      !keys.is_restricted()) [[likely]] {
    if (loop* const near = keys.scheduler().near(); near != nullptr && near->has_room())
        [[likely]] {
      cell.mailbox.push_only(message);
      cell.phase = key_phase::ready;
      cell.listed_in = bit_of(ready_queue::sends);
      cell.lock.unlock();
      near->add_in_room({&cell, ready_queue::sends});
      return true;
    }
  }
  return keys.turns().accept_send_and_unlock(cell, message, sender_waits);
}

// Its sender can wait for room.
bool key_turns::accept_streamed(entity_cell& cell, owned_message& message,
                                const remote_request& envelope) {
  cell.lock.lock_quietly();
  cell.may_have_streamed = true;
  if (envelope.follows_returned() || is_slow_for_streams(cell)) return unlock_unchanged(cell);
  if (accept_send_and_unlock(cell, *message, true)) return message.release() != nullptr;
  error problem;
  return accept(cell, message, true, problem) == delivery::accepted;
}

// A run that is in a mailbox has closed the residence, and has been counted as a blocked message.
bool key_turns::try_extend(entity_cell& cell, send_run& run) {
  const std::size_t thread = keys_.thread();
  cell.lock.lock_quietly();
  if (cell.mailbox.last() != &run || !run.is_waiting) [[unlikely]]
    return unlock_unchanged(cell);
  bounds_.extend_last(cell.mailbox, thread);
  cell.lock.unlock();
  if (loop* const near = hot_loop_of_thread.own) near->note_busy_receiver();
  return true;
}

[[gnu::hot, gnu::flatten, gnu::noinline]] bool key_turns::accept_send_and_unlock(
    entity_cell& cell, key_message& message, bool sender_waits) {
  return accept_and_unlock(cell, message, message_kind::send, sender_waits);
}

// This is the usual case of `accept`, which decides alike.
inline bool key_turns::accept_and_unlock(entity_cell& cell, key_message& message, message_kind kind,
                                         bool sender_waits) {
  loop* const near = keys_.scheduler().near();
  const bool is_send = kind <= message_kind::timer;
  if (message.kilobytes != 0 || (keys_.is_restricted() && !passes_open_gate(cell, message)))
      [[unlikely]]
    return unlock_unchanged(cell);
  const bool goes_first = !cell.is_busy() && may_go_first(kind, near);
  if (!goes_first && !(is_send && bounds_.has_room(cell.mailbox, kind, sender_waits))) [[unlikely]]
    return unlock_unchanged(cell);
  if (cell.is_busy()) return append_and_unlock(cell, message, near);
  if (!cell.is_alive || cell.is_new) [[unlikely]]
    return try_begin(cell, message, goes_first, near);
  goes_first ? cell.mailbox.push(message, false)
             : bounds_.push_send(cell.mailbox, message, keys_.thread());
  if (!is_send) mark_as_queued(message);
  cell.phase = key_phase::ready;
  const key_destination destination =
      is_send ? list_in(cell, ready_queue::sends) : make_ready(cell);
  cell.lock.unlock();
  list(cell, destination, near);
  return true;
}

inline bool key_turns::append_and_unlock(entity_cell& cell, key_message& message, loop* near) {
  if (cell.is_closed) [[unlikely]]
    return unlock_unchanged(cell);
  bounds_.push_send(cell.mailbox, message, keys_.thread());
  if (near != nullptr) near->note_busy_receiver();
  cell.lock.advance_home(residence::state::closed);
  const bool is_burst = takes_runs_ && cell.mailbox.waiting() >= burst_table::min_waiting;
  const std::uint32_t hash = cell.hash;
  if (cell.holder != nullptr) [[unlikely]]
    count_blocked_mailbox(cell);
  cell.lock.unlock();
  if (is_burst && bursts_of_thread.at(&cell, hash).receiver != &cell)
    bursts_of_thread.begin(&cell, hash);
  return true;
}

// It goes on with `try_accept` for an idle key that is new or not alive.
[[gnu::hot, gnu::flatten, gnu::noinline]] bool key_turns::try_begin(entity_cell& cell,
                                                                    key_message& message,
                                                                    bool goes_first, loop* near) {
  if (!cell.is_alive && !keys_.lifecycle().may_begin(cell, message.kind))
    return unlock_unchanged(cell);
  const bool is_new = cell.is_new;
  keep(cell);
  if (goes_first) keys_.lifecycle().begin(cell);
  goes_first ? cell.mailbox.push(message, false)
             : bounds_.push_send(cell.mailbox, message, keys_.thread());
  mark_as_queued(message);
  const key_destination destination = make_ready(cell);
  cell.lock.unlock();
  if (!is_new || destination != key_destination::send_queue || near == nullptr ||
      !near->add_child(cell))
    list(cell, destination, near);
  return true;
}

namespace {

// `problem` is the closure of the service, if there is one.
void explain_closure(const entity_cell& cell, const key_message& message, error& problem) {
  if (message.kind == message_kind::notice) {
    problem = unwanted_notice();
  } else if (!problem) {
    problem = key_supervisor::closure_of(cell);
  }
}

const remote_request* remote_part_of(key_message& message) {
  return message.is_call() ? envelope_of<remote_request>(call_of(message).request) : nullptr;
}

bool is_from_outbox(key_message& message) {
  const remote_request* const remote = remote_part_of(message);
  return remote != nullptr && remote->is_from_outbox();
}

bool continues_batch(key_message& message) {
  const remote_request* const remote = remote_part_of(message);
  return remote != nullptr && remote->continues_batch();
}

// Its batch has waited already. From then on its sends alternate with the other messages.
void move_to_next_gap(mailbox& box) {
  const auto is_ahead = [](key_message& message) {
    return message.kind == message_kind::command || continues_batch(message);
  };
  key_message* earlier = box.first();
  while (earlier != box.last() && earlier->next != box.last() &&
         (is_ahead(*earlier) || is_ahead(*earlier->next)))
    earlier = earlier->next;
  box.move_last_behind(*earlier);
}

// An outbox has one send under way to each key, and would deliver only one for each pass through a standing queue. Returns
// the message that it goes behind, or null if it overtakes none.
key_message* place_of_outbox_send(const mailbox& box, time_point now) {
  constexpr duration max_standing_time = std::chrono::milliseconds(100);
  mailbox_call* oldest = box.calls() != nullptr ? box.calls()->list.first() : nullptr;
  while (oldest != nullptr && is_from_outbox(*oldest)) oldest = oldest->next_call;
  if (oldest == nullptr || now - oldest->sent <= max_standing_time) return nullptr;
  key_message* earlier = box.last();
  while (earlier != nullptr && !is_from_outbox(*earlier)) earlier = box.before(*earlier);
  key_message* const place = earlier != nullptr ? earlier->next : box.first();
  return place == box.last() ? nullptr : place;
}

key_message* overtaken_place(const entity_cell& cell, key_message& message) {
  if (cell.mailbox.calls() == nullptr || !cell.keys().setup().cluster || !is_from_outbox(message))
    return nullptr;
  return place_of_outbox_send(cell.mailbox, call_of(message).sent);
}

// Its wait is that for the messages ahead of it. To shed calls behind it would not shorten that, and its outbox tries again.
error check_overtaking_send(const entity_cell& cell, const key_message& place,
                            const key_request& send) {
  std::size_t ahead = 1;
  for (const key_message* each = cell.mailbox.first(); each != &place; each = each->next) ++ahead;
  return would_wait_too_long(cell.mailbox, send, ahead, cell.turn_time.mean(), send.sent)
             ? overloaded_key()
             : error();
}

bool passes_gate(entity_cell& cell, key_message& message) {
  if (!cell.is_stored()) return passes_gate_of_memory(cell, message);
  const remote_request* const remote = remote_part_of(message);
  return remote != nullptr && is_stored_by(cell, remote->committer());
}

}  // namespace

[[gnu::noinline]] delivery key_turns::accept(entity_cell& cell, owned_message& message,
                                             bool sender_waits, error& problem) {
  cell_lock hold(cell.lock);
  if (keys_.setup().cluster && !passes_gate(cell, *message)) return delivery::left_to_cluster;
  if (const remote_request* const streamed = streamed_send_in(*message);
      streamed != nullptr && streamed->follows_returned())
    return delivery::left_to_cluster;
  key_effects effects;
  key_lifecycle& lifecycle = keys_.lifecycle();
  const bool is_idle = !cell.is_busy();
  const bool goes_first = is_idle && may_go_first(message->kind, keys_.scheduler().near());
  problem = keys_.closure();
  if (problem || cell.is_closed) explain_closure(cell, *message, problem);
  if (!problem && is_idle && !cell.is_alive && !lifecycle.may_begin(cell, message->kind))
    problem = lifecycle.reason_not_to_begin(message->kind);
  if (!problem && !goes_first) problem = find_room(cell, *message, sender_waits, effects);
  if (!problem) {
    enqueue(cell, std::move(message), goes_first, effects);
  } else if (is_idle && !sender_waits && !cell.is_alive) {
    // A watched key whose first message fails has ended, unless that will come again.
    cell.is_new = false;
    lifecycle.rest(cell, effects);
  }
  hold.unlock();
  apply(cell, effects);
  return problem ? delivery::rejected : delivery::accepted;
}

void key_turns::enqueue(entity_cell& cell, owned_message message, bool goes_first,
                        key_effects& effects) {
  if (goes_first) {
    keys_.lifecycle().begin(cell);
    cell.mailbox.push(*message, false);
  } else {
    key_message* const place = overtaken_place(cell, *message);
    bounds_.push(cell.mailbox, *message, keys_.thread());
    if (place != nullptr) cell.mailbox.move_last_behind(*place);
    if (keys_.setup().cluster && continues_batch(*message)) move_to_next_gap(cell.mailbox);
  }
  keep(cell);
  mark_as_queued(*message.release());
  count_blocked_mailbox(cell);
  if (cell.phase == key_phase::ready) effects.destination = list_for_calls(cell);
  if (!cell.is_busy()) effects.destination = make_ready(cell);
}

[[gnu::noinline]] void key_turns::count_blocked_mailbox(entity_cell& cell) const {
  key_request* const holder = cell.holder;
  if (holder == nullptr || !holder->is_outlived || cell.mailbox.first() == nullptr) return;
  if (!std::exchange(holder->blocks_mailbox, true)) keys_.activity().add();
}

namespace {

error check_bounds(const mailbox_bounds& bounds, const mailbox& box, const key_message& message,
                   bool sender_waits) {
  if (message.kind != message_kind::outside_call &&
      !bounds.has_room(box, message.kind, sender_waits))
    return overloaded_key("as many messages wait for the key or its service as may (max_messages)");
  if (message.kilobytes == 0 || bounds.has_room_for_bytes(box, sender_waits)) return {};
  return overloaded_key("as many bytes wait for the key or its service as may (max_waiting_bytes)");
}

}  // namespace

// A call may take the room of one of a larger caller.
error key_turns::find_room(entity_cell& cell, key_message& message, bool sender_waits,
                           key_effects& effects) {
  const bool is_outside = message.kind == message_kind::outside_call;
  if (error problem = check_bounds(bounds_, cell.mailbox, message, sender_waits)) return problem;
  if (!message.is_call()) return {};
  const key_request& call = call_of(message);
  const key_message* const place = overtaken_place(cell, message);
  const bool overtakes = place != nullptr;
  if (error problem = overtakes ? check_overtaking_send(cell, *place, call) : error())
    return problem;
  for (;;) {
    error problem;
    if (is_outside && !bounds_.has_room_for_outside(cell.mailbox, call)) {
      problem =
          overloaded_key("as many calls wait for the key or its service as may (waiting_limit)");
    } else if (!has_room_in_cluster(cell, call, keys_.setup())) {
      problem = overloaded_key("as many requests wait for this key as may (cluster.max_calls)");
    } else if (!overtakes &&
               would_wait_too_long(cell.mailbox, call, cell.turn_time.mean(), call.sent)) {
      problem = overloaded_key();
    }
    mailbox_call* const excess = problem ? make_room_for(cell.mailbox, call, call.sent) : nullptr;
    if (excess == nullptr) return problem;
    effects.reject(cell, remove(cell, *excess), std::move(problem));
  }
}

void key_turns::push(entity_cell& cell, owned_message message, key_effects& effects) {
  bounds_.push(cell.mailbox, *message, keys_.thread());
  key_message* earlier = cell.mailbox.first();  // It may have its turn already.
  while (earlier->next != nullptr && earlier->next != message.get() &&
         earlier->next->kind == message_kind::command)
    earlier = earlier->next;
  cell.mailbox.move_last_behind(*earlier);
  keep(cell);
  mark_as_queued(*message.release());
  if (!cell.is_busy()) advance(cell, effects);
}

inline key_destination key_turns::make_ready(entity_cell& cell) const {
  cell.phase = key_phase::ready;
  const message_kind first = cell.mailbox.first()->kind;
  if (first <= message_kind::timer) [[likely]] {
    const key_destination urgent =
        cell.mailbox.calls() == nullptr ? key_destination::none : list_for_calls(cell);
    return urgent != key_destination::none ? urgent : list_in(cell, ready_queue::sends);
  }
  const waiting_calls* const calls = cell.mailbox.calls();
  const bool is_admitted =
      first == message_kind::admitted_call || (calls != nullptr && calls->admitted > 0);
  // The router must see the callers of a stored key, since its background work waits in their turn; see `key_callers`.
  const shared_attributes& attributes = cell.mailbox.first()->attributes;
  const bool is_named = attributes && cell.is_stored() && !attributes->caller.empty();
  const bool is_free = !is_named && !keys_.needs_permits();
  // Each node bounds the number of its sends.
  if (is_free && !is_admitted && !cell.is_stored() && cell.mailbox.first()->is_call() &&
      is_remote_send(call_of(*cell.mailbox.first())) && calls == nullptr)
    return list_in(cell, ready_queue::sends);
  if (is_admitted || (is_free && keys_.scheduler().shared().calls() < max_ready_calls_))
    return list_in(cell, ready_queue::calls);
  cell.phase = key_phase::running;
  return key_destination::router;
}

// A call must not wait for a burst to other keys because a send is ahead of it. While sends need permits they are paced,
// and only those before an admitted call may pass, since the holders of slots wait for that.
[[gnu::noinline]] key_destination key_turns::list_for_calls(entity_cell& cell) const {
  const waiting_calls* const calls = cell.mailbox.calls();
  if (calls == nullptr || (calls->admitted == 0 && keys_.needs_permits()))
    return key_destination::none;
  return list_in(cell, ready_queue::calls);
}

inline void key_turns::list(entity_cell& cell, key_destination destination, loop* near) {
  if (near != nullptr) [[likely]] {
    if (destination == key_destination::send_queue && near->add({&cell, ready_queue::sends}))
      return;
    if (destination == key_destination::call_queue && near->add({&cell, ready_queue::calls}))
      return;
  }
  list_for_all(cell, destination);
}

[[gnu::noinline]] void key_turns::list_for_all(entity_cell& cell, key_destination destination) {
  if (destination == key_destination::router) return keys_.permits().request_for_call(cell);
  if (destination == key_destination::already_listed) return keys_.offer_ready_keys(false, true);
  const bool is_call = destination == key_destination::call_queue;
  const bool is_first =
      keys_.scheduler().add_shared({&cell, is_call ? ready_queue::calls : ready_queue::sends});
  keys_.offer_ready_keys(is_first, is_call);
}

void key_turns::schedule(entity_cell& cell, key_destination destination) {
  if (destination != key_destination::none) list(cell, destination, keys_.scheduler().near());
}

bool key_turns::claim(const ready_key& key) {
  entity_cell& cell = *key.cell;
  cell.lock.lock();
  cell.listed_in ^= bit_of(key.queue);
  if (cell.phase != key_phase::ready) [[unlikely]] {
    unlock_unlisted(cell);
    return false;
  }
  cell.phase = key_phase::running;
  return true;
}

owned_message key_turns::remove(entity_cell& cell, key_message& message) {
  bounds_.remove(cell.mailbox, message, keys_.thread());
  if (message.is_call()) {
    key_request& call = call_of(message);
    call.reached.store(key_request::stage::in_transit, std::memory_order_relaxed);
    call.start = std::max(call.sent, cell.used);
  }
  return owned_message(&message);
}

[[gnu::noinline]] key_message& key_turns::record(entity_cell& cell, quick_call& quick,
                                                 key_effects& effects) {
  const std::shared_ptr<key_request> call = keys_.requests().record_of(quick);
  quick.is_in_mailbox = false;
  quick.record = call;
  cell.mailbox.replace(quick, *call);
  mark_as_queued(*call);
  effects.ring_by(call->deadline);
  return *call;
}

void key_turns::hasten(entity_cell& cell, key_effects& effects) const {
  if (cell.phase != key_phase::ready) return;
  effects.destination = cell.mailbox.first()->is_call() ? make_ready(cell) : list_for_calls(cell);
}

void key_turns::put_back(entity_cell& cell, key_message& message) noexcept {
  if (message.kind == message_kind::quick_call)
    static_cast<quick_call&>(message).is_in_mailbox = true;
  bounds_.push_front(cell.mailbox, message, keys_.thread());
}

[[gnu::noinline]] key_message& key_turns::split_run(entity_cell& cell) {
  auto& run = static_cast<send_run&>(*cell.mailbox.first());
  key_message& part = *run.take_first().release();
  cell.mailbox.split_first(part);
  if (run.count == 0) run.release();
  return part;
}

key_message& key_turns::make_first_usual(entity_cell& cell, key_effects& effects) {
  key_message& first = *cell.mailbox.first();
  if (first.kind == message_kind::quick_call)
    return record(cell, static_cast<quick_call&>(first), effects);
  return first.kind == message_kind::sends ? split_run(cell) : first;
}

owned_message key_turns::remove_first_send(entity_cell& cell) {
  if (!cell.is_alive) [[unlikely]]
    keys_.lifecycle().begin(cell);
  return owned_message(&pop_send(cell));
}

key_message& key_turns::pop_send(entity_cell& cell) {
  key_message& message = cell.mailbox.pop_send();
  if (message.is_waiting) bounds_.count_popped_send(message, keys_.thread());
  if (message.kind == message_kind::quick_call)
    static_cast<quick_call&>(message).is_in_mailbox = false;
  return message;
}

error key_turns::check_turn(const entity_cell& cell, key_message& first, time_point now) const {
  if (first.is_call() && first.is_waiting) {
    if (error problem = check_first_call(cell.mailbox, call_of(first), cell.turn_time.mean(), now))
      return problem;
  }
  if (first.kind == message_kind::notice && key_watches::is_cancelled(first))
    return unwanted_notice();
  if (first.kind == message_kind::start && !cell.is_alive) return unwanted_notice();
  const key_lifecycle& lifecycle = keys_.lifecycle();
  return cell.is_alive || lifecycle.may_begin(cell, first.kind)
             ? error()
             : lifecycle.reason_not_to_begin(first.kind);
}

// After the rejection of a send the key is listed again, so that a long mailbox does not keep its lock.
[[gnu::noinline]] owned_message key_turns::take(entity_cell& cell, time_point now,
                                                key_effects& effects) {
  key_lifecycle& lifecycle = keys_.lifecycle();
  for (key_message* first = cell.mailbox.first();
       first != nullptr && !cell.is_cleared && !cell.is_paused;) {
    if (first->kind == message_kind::command) break;
    if (first->kind == message_kind::timer) return take_timer(cell);
    first = &make_first_usual(cell, effects);
    error problem = check_turn(cell, *first, now);
    if (problem && streamed_send_in(*first) != nullptr) {
      return_streamed(cell, false, effects);
      break;
    }
    owned_message taken = remove(cell, *first);
    if (!problem) {
      lifecycle.begin(cell);
      return taken;
    }
    effects.reject(cell, std::move(taken), std::move(problem));
    first = cell.mailbox.first();
    if (first != nullptr && !first->is_call()) break;
  }
  return nullptr;
}

[[gnu::noinline]] owned_message key_turns::take_and_unlock(entity_cell& cell, time_point now) {
  key_effects effects;
  owned_message message = take(cell, now, effects);
  if (!message) advance(cell, effects);
  cell.lock.unlock();
  apply(cell, effects);
  return message;
}

owned_message key_turns::take_timer(entity_cell& cell) {
  cell.awaits_timer = false;
  owned_message taken = remove(cell, *cell.mailbox.first());
  const key_timers::value_type* const timer = keys_.lifecycle().due_timer(cell);
  if (timer == nullptr) {  // An earlier message has cancelled it.
    if (cell.is_stored()) cell.extras->committer->end_timer({}, nullptr, false);
    return nullptr;
  }
  *static_cast<any_value*>(storage_of(*taken)) = timer->second.message;
  return taken;
}

void key_turns::leave(entity_cell& cell) {
  if (cell.mailbox.first() != nullptr || !cell.is_alive || has_idle_time_ || cell.has_timers() ||
      cell.is_cleared) [[unlikely]]
    return advance_and_unlock(cell);
  cell.phase = key_phase::idle;
  cell.lock.unlock();
}

[[gnu::noinline]] void key_turns::leave_evicted(entity_cell& cell) {
  if (cell.mailbox.first() == nullptr || !(cell.is_closed || keys_.closure())) [[likely]]
    return leave(cell);
  key_effects effects;
  reject_all(cell, keys_.closure() ? keys_.closure() : key_supervisor::closure_of(cell), effects);
  advance(cell, effects);
  cell.lock.unlock();
  apply(cell, effects);
}

[[gnu::hot, gnu::noinline]] void key_turns::advance_and_unlock(entity_cell& cell) {
  const key_message* const first = cell.mailbox.first();
  if (first != nullptr && first->is_send() && cell.is_alive && !cell.is_cleared &&
      !cell.has_timers()) {
    const key_destination destination = make_ready(cell);
    cell.lock.unlock();
    return schedule(cell, destination);
  }
  key_effects effects;
  advance(cell, effects);
  cell.lock.unlock();
  apply(cell, effects);
}

[[gnu::noinline]] void key_turns::advance(entity_cell& cell, key_effects& effects) {
  key_lifecycle& lifecycle = keys_.lifecycle();
  cell.phase = key_phase::idle;
  cell.holder = nullptr;
  if (!cell.is_paused && (cell.is_cleared || (!cell.is_alive && cell.worker)))
    lifecycle.end(cell, {end_reason::node_gone, false}, effects);
  cell.is_cleared = false;
  if (const key_message* const first = cell.mailbox.first();
      first != nullptr && first->kind == message_kind::command) [[unlikely]]
    run_commands(cell, effects);
  if (cell.phase == key_phase::committing) return;
  if (cell.is_paused) return key_supervisor::park(cell, effects);
  if (cell.has_timers() && !cell.awaits_timer) add_due_timer(cell);
  if (cell.mailbox.first() == nullptr) return lifecycle.rest(cell, effects);
  effects.destination = make_ready(cell);
}

void key_turns::add_due_timer(entity_cell& cell) {
  const key_timers::value_type* const timer = keys_.lifecycle().due_timer(cell);
  if (timer == nullptr || !keys_.admits(cell)) return;
  if (!cell.is_stored()) return push_timer(cell);
  cell.awaits_timer = true;
  cell.extras->committer->note_due_timer(timer->second);
}

void key_turns::push_start(entity_cell& cell, std::uint64_t restarts) {
  actor_start event{.restarts = restarts,
                    .reason = restarts > 0 ? start_reason::restarted : start_reason::created};
  put_back(cell, *make_message(message_kind::start, ids_for_hook(cell.host()), nullptr, &event,
                               operations_of<actor_start>)
                      .release());
}

bool key_turns::withdraw_start(entity_cell& cell, key_effects& effects) {
  key_message* const first = cell.mailbox.first();
  if (first == nullptr || first->kind != message_kind::start) return false;
  effects.more().commands.push_back(remove(cell, *first));
  return true;
}

void key_turns::push_timer(entity_cell& cell) {
  cell.awaits_timer = true;
  bounds_.push(cell.mailbox, *make_message(message_kind::timer, nullptr).release(), keys_.thread());
}

[[gnu::noinline]] void key_turns::run_commands(entity_cell& cell, key_effects& effects) {
  for (key_message* first = cell.mailbox.first();
       first != nullptr && first->kind == message_kind::command && !cell.is_paused &&
       cell.phase != key_phase::committing;
       first = cell.mailbox.first()) {
    effects.more().commands.push_back(remove(cell, *first));
    static_cast<const key_command*>(content_of(*first))->run(cell, effects);
  }
}

[[gnu::noinline]] void key_turns::return_streamed(entity_cell& cell, bool only_waiting,
                                                  key_effects& effects) {
  cell.may_have_streamed = false;
  for (key_message* next = cell.mailbox.first(); next != nullptr;) {
    key_message& message = *std::exchange(next, next->next);
    const remote_request* const streamed = streamed_send_in(message);
    if (streamed == nullptr || (only_waiting && !message.is_waiting)) continue;
    streamed->note_return();
    effects.more().commands.push_back(remove(cell, message));
  }
}

// A timer that is due ends like those that are not, and so does a notice.
[[gnu::noinline]] void key_turns::reject_all(entity_cell& cell, const error& reason,
                                             key_effects& effects) {
  return_streamed(cell, false, effects);
  while (cell.mailbox.first() != nullptr) {
    key_message* const first = &make_first_usual(cell, effects);
    const bool is_own = first->kind == message_kind::timer || first->kind == message_kind::notice;
    effects.reject(cell, remove(cell, *first),
                   is_own && (cell.is_closed || cell.is_stored()) ? unwanted_notice() : reason);
  }
  cell.awaits_timer = false;
}

// An object without `save` exists only once, so its hook and its children must wait for its handler.
void key_turns::clear(entity_cell& cell, const error& reason, key_effects& effects) {
  reject_all(cell, reason, effects);
  cell.is_new = false;
  const key_end end{end_reason::node_gone};
  if (cell.is_paused ||
      (cell.is_alive && !keys_.setup().saves() && keys_.supervisor().is_for(cell)))
    return keys_.supervisor().stop(cell, end, effects);
  cell.is_cleared = cell.phase == key_phase::running;
  if (!cell.is_cleared) cell.phase = key_phase::idle;
  if (cell.extras) cell.extras->borrower = nullptr;
  keys_.lifecycle().end(cell, end, effects);
  if (!cell.is_cleared) advance(cell, effects);
}

void key_turns::notify(key_effects& effects) {
  effects.worker.reset();
  effects.ended_turn.reset();
  if (effects.rare) notify_rarely(*std::exchange(effects.rare, {}));
  if (effects.ended_actor) [[unlikely]]
    key_supervisor::leave_parent(
        static_cast<entity_cell&>(*std::exchange(effects.ended_actor, {})));
}

[[gnu::noinline]] void key_turns::notify_rarely(key_effects::rare_effects& effects) {
  for (auto& [message, reason] : effects.rejections)
    keys_.requests().reject(*effects.cell, std::move(message), not_run(std::move(reason)));
  key_watches::apply(effects.watches);
  key_supervisor::apply(effects);
  keys_.ring_by(effects.alarm);
}

}  // namespace troupe::detail

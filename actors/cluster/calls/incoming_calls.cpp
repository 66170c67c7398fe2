#include "actors/cluster/calls/incoming_calls.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/membership/version_contents.hpp"

namespace troupe::cluster {
namespace {

bool may_be_id_of_work(const std::string& id) {
  constexpr std::size_t max_bytes = 64;
  return id.size() <= max_bytes &&
         std::ranges::all_of(as_bytes(id), [](auto byte) { return is_printable(byte); });
}

bool can_execute(const wire::Order& order, const wire::Offer& offer) {
  switch (order.kind()) {
    case wire::Order::INVALIDATE:
    case wire::Order::INVALIDATE_ALL: return offer.kind() == wire::Offer::STATELESS;
    case wire::Order::FETCH_KEY: return offer.kind() == wire::Offer::KEYED_IN_MEMORY;
    case wire::Order::CHECK_LIVES: return can_be_watched(offer);
    case wire::Order::ADOPT_WATCHES: return is_keyed(offer);
    case wire::Order::LIST_KEYS:
    case wire::Order::RESET_KEY: return is_keyed(offer);
    case wire::Order::FIND_CIRCLE: return is_keyed(offer) && order.path_size() > 1;
    case wire::Order::RETRY_WORK:
    case wire::Order::DROP_WORK:
      return is_keyed(offer) && order.ids_size() > 0 && order.ids_size() <= max_ordered_entries &&
             std::ranges::all_of(order.ids(), may_be_id_of_work);
    default: return false;
  }
}

}  // namespace

void incoming_calls::offer(wire::Offer added, const key_limits& limits) {
  const auto& name = added.service();
  if (parts_.directory.own_offer(name) != nullptr) return;
  const bool is_singleton = added.kind() == wire::Offer::SINGLETON;
  added.set_standby(is_singleton);
  // Without these, a member of 0.7.0 would hold back its outboxes and hand over keys in a form that nobody reads.
  added.set_knows_identities(true);
  added.set_knows_backlogs(is_keyed(added));
  added.set_knows_tag_column(added.kind() == wire::Offer::KEYED_IN_STORE);
  added.set_knows_send_batches(true);
  added.set_takes_sends(true);
  if (is_keyed(added)) {
    keyed_service& keys = keyed_.try_emplace(name, parts_, name, slots_, absences_).first->second;
    keys.stored.configure(limits);
    keys.in_memory.set_memory(parts_.context.services.memory_of(name));
  }
  if (is_singleton) singletons_.try_emplace(name, parts_, name);
  parts_.members.update_self([&](wire::Member& record) { *record.add_offers() = added; });
  if (is_singleton || added.kind() == wire::Offer::KEYED_IN_STORE) announce_store();
}

void incoming_calls::withdraw(const std::string& service) {
  if (parts_.directory.own_offer(service) == nullptr) return;
  parts_.members.update_self([&](wire::Member& record) {
    auto& offers = *record.mutable_offers();
    offers.erase(std::ranges::find(offers, service, &wire::Offer::service));
  });
  tick();
}

// Members of all releases include `drain_changes` in the hash of a placement.
void incoming_calls::set_ejected(const std::string& service, bool is_ejected) {
  parts_.members.update_self([&](wire::Member& record) {
    for (wire::Offer& own : *record.mutable_offers()) {
      if (own.service() == service) own.set_ejected(is_ejected);
    }
    record.set_drain_changes(record.drain_changes() + 1);
  });
  tick();
}

void incoming_calls::announce_store() {
  if (!next_identification_) identify_store();
}

void incoming_calls::identify_store() {
  next_identification_ = time_point::max();
  parts_.context.store.execute(
      {.kind = store_request::action::identify}, [this](const result<store_response>& response) {
        if (response) {
          parts_.members.update_self(
              [&](wire::Member& record) { record.set_store_id(response->value.value()); });
        } else {
          next_identification_ = parts_.context.now + std::chrono::seconds(1);
        }
      });
}

// Returns the reply if the call is not executed.
std::optional<wire::Reply> incoming_calls::check(const wire::Call& call) {
  const auto& self = parts_.members.self();
  const auto* offer = parts_.directory.own_offer(call.service());
  if (offer == nullptr ||
      (offer->kind() == wire::Offer::SINGLETON && !singletons_.at(call.service()).is_active())) {
    return misrouted(concat({"the service no longer runs on ", self.name()}));
  }
  if (call.to_spawned() && offer->kind() != wire::Offer::SPAWNED)
    return rejected({errc::bad_input, concat({"'", call.service(), "' has no spawned actors"})});
  if (call.has_order() && !can_execute(call.order(), *offer)) {
    return rejected({errc::bad_input,
                     concat({"'", call.service(), "' is not the kind of service for this order"})});
  }
  if (offer->signature() != call.signature() && is_message(call)) {
    return rejected(
        {errc::bad_input,
         concat({"the service '", call.service(), "' on ", self.name(), " has the types ",
                 offer->signature(), ", and its caller ", call.signature().substr(0, 500)})});
  }
  if (may_have_contents(*offer) && is_message(call) &&
      is_overruled(parts_.directory, self, call.service(), call.version()))
    return misrouted(concat({self.name(), " has other files than count under that version"}));
  if (call.key().size() > max_key_bytes)
    return rejected({errc::too_large, "a key has at most 512 bytes"});
  if (!call.handovers().empty() && !is_keyed(*offer)) return misrouted("the service has no keys");
  if (!call.extra_attempt()) {
    budget_.first_attempt(parts_.context.now);
  } else if (!budget_.try_take(call_retry_budget::extra::retry, call.caller(),
                               parts_.context.now)) {
    return rejected(on_the_way(
        {errc::overloaded, concat({self.name(), " gets more retries than its budget allows"})}));
  }
  return std::nullopt;
}

void incoming_calls::serve(wire::Call&& call, const std::stop_token& cancel, reply_callback done,
                           chunk_callback on_chunk) {
  auto& context = parts_.context;
  const time_point deadline = deadline_of(call, context.now);
  if (call.target() != parts_.members.self().name()) {
    context.count(event::call_relayed);
    return parts_.calls.start({.call = std::move(call),
                               .deadline = deadline,
                               .done = std::move(done),
                               .has_one_attempt = true,
                               .may_be_relayed = false,
                               .cancel = cancel});
  }
  if (local_actors* const actors = context.services.actors();
      actors != nullptr && call.order().kind() == wire::Order::SETTLE_STREAM) {
    const wire::StreamQuestion& question = call.order().stream();
    return done(question.receiver() == parts_.members.self().record.node_id()
                    ? actors->settle_stream(question)
                    : misrouted("the member has restarted"));
  }
  if (call.has_batch() && call.identity().sequence() != 0 && !is_stored(call.service()))
    return done(misrouted("the service no longer stores its keys"));
  if (call.has_batch()) return sends_.serve(std::move(call), deadline, cancel, std::move(done));
  execute({std::move(call), deadline, cancel}, std::move(done), std::move(on_chunk));
}

void incoming_calls::submit_to_key(arriving_call&& arriving, reply_callback done) {
  const wire::Call& call = arriving.call;
  auto& [in_memory, stored] = keyed_.at(call.service());
  if (call.order().kind() == wire::Order::LIST_KEYS)
    return in_memory.list(call, stored.size(), std::move(done));
  if (call.order().kind() == wire::Order::FIND_CIRCLE) {
    if (key_memory* const memory = in_memory.memory())
      in_memory.troubles().find_circle(*memory, call.order());
    return done({});
  }
  if (is_stored(call.service())) return stored.submit(std::move(arriving), std::move(done));
  in_memory.submit(std::move(arriving), std::move(done));
}

bool incoming_calls::run_sends(send_series series, series_callback done) {
  const wire::Call& call = series.sends->call;
  local_actors* const actors = parts_.context.services.actors();
  if (actors == nullptr || check(call)) return false;
  const wire::Offer& offer = *parts_.directory.own_offer(call.service());
  if (offer.kind() != wire::Offer::STATELESS && !can_be_watched(offer)) return false;
  const call_slots::slot slot{.bytes = series.sends->batch.ByteSizeLong()};
  if (slots_.acquire(slot, call.priority())) return false;
  auto finish = [this, slot, done = std::move(done)](int succeeded,
                                                     std::optional<wire::Reply> failure) {
    slots_.release(slot);
    parts_.context.count(event::call_served,
                         static_cast<std::uint64_t>(succeeded) + (failure ? 1 : 0));
    done(succeeded, std::move(failure));
  };
  actors->run_sends(std::move(series), std::move(finish));
  return true;
}

void incoming_calls::execute(arriving_call&& arriving, reply_callback done,
                             chunk_callback on_chunk) {
  wire::Call& call = arriving.call;
  cluster_context& context = parts_.context;
  if (auto reply = check(call)) return done(*std::move(reply));
  if (const auto problem = slots_.acquire(call)) return done(rejected(problem));
  context.count(event::call_served);
  const wire::Offer& offer = *parts_.directory.own_offer(call.service());
  const bool reports_load = offer.kind() == wire::Offer::STATELESS && call.key().empty();
  const bool is_send = !call.identity().outbox().empty();
  auto respond = [this, reports_load, paces_sender = is_send && is_keyed(offer), is_send,
                  service = call.service(), slot = call_slots::slot_of(call),
                  is_one_way = call.one_way(), done = std::move(done)](wire::Reply&& reply) {
    slots_.release(slot);
    // Nobody reads this response, and one that is too large would turn a success into an error.
    if (is_send || is_one_way) reply.clear_payload();
    if (reports_load || (paces_sender && reply.error_code().empty()))
      *reply.mutable_load() = parts_.context.services.load_of(service);
    done(std::move(reply));
  };
  if (const auto order = call.order().kind();
      order == wire::Order::CHECK_LIVES || order == wire::Order::ADOPT_WATCHES)
    return respond(on_watch_order(call));
  if (is_keyed(offer)) return submit_to_key(std::move(arriving), std::move(respond));
  if (offer.kind() == wire::Offer::SPAWNED && is_message(call) &&
      context.services.actors() != nullptr)
    return context.services.actors()->call(std::move(arriving), std::move(respond));
  context.services.execute(std::move(call), arriving.deadline,
                           {.cancel = arriving.cancel, .on_chunk = std::move(on_chunk)},
                           std::move(respond));
}

bool incoming_calls::is_stored(const std::string& service) const {
  const auto* offer = parts_.directory.own_offer(service);
  return offer != nullptr && offer->kind() == wire::Offer::KEYED_IN_STORE;
}

void incoming_calls::forget_work(const work_filter& is_chosen, std::function<void()> done) {
  const auto finish = [open = std::make_shared<std::size_t>(keyed_.size() + 1),
                       done = std::move(done)] {
    if (--*open == 0) done();
  };
  for (auto& [name, keys] : keyed_)
    is_stored(name) ? finish() : keys.in_memory.forget_work(is_chosen, finish);
  finish();
}

void incoming_calls::apply_placement() {
  // The others have gone on without this node, so its states may be stale.
  const bool was_evicted =
      std::exchange(evictions_, parts_.members.evictions()) != parts_.members.evictions();
  const member& self = parts_.members.self();
  const std::uint64_t former_incarnation = std::exchange(incarnation_, self.record.incarnation());
  absences_.note_owners();
  if (local_actors* const actors = parts_.context.services.actors();
      actors != nullptr && was_evicted)
    actors->end_spawned();
  for (auto& [name, keys] : keyed_) {
    const bool is_offered = parts_.directory.own_offer(name) != nullptr;
    if (was_evicted || self.is_gone() || !is_offered) keys.stored.drop_all();
    if (!is_offered || self.has_left() || (self.is_gone() && self.record.leaving())) {
      keys.in_memory.abandon();
    } else if (was_evicted) {
      keys.in_memory.suspend(former_incarnation);
    }
    keys.in_memory.apply_placement();
    keys.stored.apply_placement();
    if (is_stored(name)) announce_store();
  }
}

void incoming_calls::forget_stored_keys() {
  for (auto& [name, keys] : keyed_) keys.stored.forget_all();
}

void incoming_calls::apply_clock() {
  for (auto& [name, keys] : keyed_) keys.stored.apply_clock();
}

void incoming_calls::tick() {
  if (next_identification_ && parts_.context.now >= *next_identification_) identify_store();
  apply_placement();
  for (auto& [name, keys] : keyed_) {
    keys.in_memory.tick();
    if (!is_stored(name)) continue;
    janitor_.tick();
    keys.stored.tick();
  }
  for (auto& [name, lease] : singletons_) lease.tick();
  sends_.tick();
}

void incoming_calls::wake() {
  parts_.context.keys_due = time_point::max();
  for (auto& [name, keys] : keyed_) {
    keys.in_memory.wake();
    if (!is_stored(name)) continue;
    keys.stored.commits().wake();
    keys.stored.work().wake();
  }
}

void incoming_calls::receive(const std::string& member, const wire::AbsenceQuery& query) {
  if (const auto found = keyed_.find(query.service()); found != keyed_.end())
    found->second.in_memory.read_news();
  absences_.answer(member, query);
}

void incoming_calls::receive(const std::string& member, const wire::AbsenceReport& report) {
  if (const auto found = keyed_.find(report.query().service()); found != keyed_.end())
    found->second.in_memory.receive(member, report);
}

std::size_t incoming_calls::keys() const {
  std::size_t total = 0;
  for (const auto& [name, tables] : keyed_) total += tables.in_memory.size() + tables.stored.size();
  return total;
}

void incoming_calls::find_worst_keys(std::size_t count,
                                     const std::function<void(const key_reports&)>& done) {
  if (keyed_.empty()) return done({});
  const auto found = std::make_shared<key_reports>();
  for (auto& named : keyed_) {
    auto& [in_memory, stored] = named.second;
    in_memory.read_news();
    in_memory.troubles().find_worst(
        in_memory.scanner(stored.size()), count,
        [found, done, name = named.first, services = keyed_.size()](std::vector<key_report> worst) {
          (*found)[name] = std::move(worst);
          if (found->size() == services) done(*found);
        });
  }
}

memory_keys* incoming_calls::keys_in_memory(const std::string& service) {
  const wire::Offer* const offer = parts_.directory.own_offer(service);
  return offer != nullptr && offer->kind() == wire::Offer::KEYED_IN_MEMORY
             ? &keyed_.at(service).in_memory
             : nullptr;
}

std::vector<pending_entry> incoming_calls::troubled_timers(std::size_t limit) {
  std::vector<pending_entry> entries;
  for (auto& [name, keys] : keyed_) {
    keys.in_memory.read_news();
    keys.in_memory.list_troubled_timers(entries, limit);
  }
  return entries;
}

bool incoming_calls::has_handed_over() const {
  return std::ranges::all_of(
             keyed_, [](const auto& named) { return named.second.in_memory.has_settled(); }) &&
         std::ranges::all_of(singletons_,
                             [](const auto& named) { return named.second.has_handed_over(); });
}

}  // namespace troupe::cluster

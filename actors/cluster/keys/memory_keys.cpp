#include "actors/cluster/keys/memory_keys.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace troupe::cluster {

namespace {

// Many small keys are on their way at once, or one large one.
constexpr std::size_t max_handover_bytes = 1U << 20U;
constexpr std::size_t max_batch_bytes = 128U << 10U;
constexpr duration handover_time_per_byte = std::chrono::microseconds(1);
constexpr int handover_intervals = 10;
constexpr std::size_t keys_in_slice = 2048;  // It takes about a millisecond.
// With this many keys that leave, a search goes on only at each tick.
constexpr std::size_t enough_leaving_keys = 8192;
constexpr duration pause_between_slices = std::chrono::microseconds(200);

std::size_t max_keys_on_way_to(const provider& successor) {
  if (!successor.offer->knows_identities()) return 128;
  return stores_keys(successor) ? 256 : 4096;
}

void begin_loan(key_entry& key, lent_key lent) {
  key.loan = {.turns_left = std::max<std::size_t>(key.waiting.size(), 1)};
  key.is_busy = false;
  key.state = std::move(lent.state);
  key.version = std::max(key.version, lent.version);  // The lender forgets that of an erased key.
  key.busy_time = lent.busy_time;
  if (lent.turn_time != key.waiting.turn_time()) key.waiting.set_turn_time(lent.turn_time);
}

// Older releases send and take one key in a call.
void to_single_handover(wire::Call& call) {
  const wire::KeyHandover& moved = call.handovers(0);
  call.set_key(moved.key());
  call.set_payload(moved.state());
  call.set_handover_timers(moved.timers());
  call.set_handover_version(moved.version());
  call.set_handover_repeated(moved.repeated());
  call.clear_handovers();
}

}  // namespace

error memory_keys::check_serving(const key_entry& key) {
  if (!lender_) return moving_key();
  const bool has_state = key.loan ? key.state.bytes.has_value() : lender_->has_state(key.name);
  const bool has_only_copy = has_state && !key.may_have_moved;
  return !has_seen_store_ && !is_suspended() && owns(key.name) &&
                 (has_only_copy || others_have_settled() || fetches_.is_clear(key.name))
             ? error{}
             : moving_key();
}

void memory_keys::close_lender() {
  is_open_ = false;
  if (!lender_) return;
  lender_->set_ownership({}, false, false);
  read_begun_keys();
  lender_->clear();
}

void memory_keys::set_lender(std::unique_ptr<key_lender> lender) {
  close_lender();
  lender_ = std::move(lender);
  if (lender_) lender_->call_at_urgent_news(then_deliver([this] { read_news(); }));
}

std::size_t memory_keys::size() const {
  return std::max(lender_ ? lender_->size() : 0, leaving_.size());
}

key_slice memory_keys::first_slice() const {
  return {.count = static_cast<std::uint32_t>(std::bit_ceil(size() / keys_in_slice + 1))};
}

void memory_keys::scan(key_visitor visit, std::function<void()> done) {
  scans_.push_back({first_slice(), std::move(visit), std::move(done)});
  scan_slice();
}

void memory_keys::scan_slice() {
  if (scans_.empty()) return;
  open_scan& first = scans_.front();
  const auto visit = [&](key_summary listed) {
    if (const entry_ptr key = entries().find(listed.name)) {
      listed.waiting += key->waiting.size();
      listed.has_state |= key->state.bytes.has_value();
    }
    first.visit(listed);
  };
  if (lender_) lender_->for_each(first.next, visit);
  std::function<void()> done;
  if (++first.next.index == first.next.count) {
    done = std::move(first.done);
    scans_.pop_front();
  }
  if (!scans_.empty()) parts().context.wake_keys_by(parts().context.now + pause_between_slices);
  if (done) done();
}

key_holder memory_keys::holder_of(const std::string& name) const {
  const entry_ptr key = entries().find(name);
  return key && key->loan ? key->holder : lender_->holder_of(name);
}

void memory_keys::read_begun_keys() {
  for (const std::string& name : lender_->take_begun()) absences_.note_begun(service(), name);
}

void memory_keys::read_news() {
  if (!lender_) return;
  read_begun_keys();
  for (auto& [name, news] : lender_->take_news()) {
    if (news.failures > 0) troubles().count_failure(name, news.last_error, news.failures);
    const entry_ptr key = news.timers.empty() ? entries().find(name) : use(name);
    if (!key) continue;
    if (!key->loan) key->state.timers = std::move(news.timers);
    review(*key);
    advance(key);
  }
}

error memory_keys::borrow(const entry_ptr& key, bool ignores_limit) {
  if (key->loan || key->is_busy) return {};
  auto lent = lender_->borrow(key->name, ignores_limit, then_deliver([this, key](lent_key later) {
                                if (key->is_dropped) return;
                                begin_loan(*key, std::move(later));
                                advance(key);
                              }));
  if (!lent) return lent.error();
  key->is_busy = true;
  if (std::optional<lent_key>& at_once = *lent) begin_loan(*key, *std::move(at_once));
  return {};
}

void memory_keys::give_back(key_entry& key) {
  const std::optional<key_loan> loan = std::exchange(key.loan, std::nullopt);
  if (!loan) return;
  key.state.is_erased = key.was_erased && !key.state.bytes;
  lender_->give_back(key.name,
                     {.state = std::exchange(key.state, {.timers = key.state.timers}),
                      .version = key.version,
                      .busy_time = key.busy_time,
                      .turn_time = key.waiting.turn_time()},
                     loan->was_used);
}

void memory_keys::review(key_entry& key) {
  const auto has_failed = [](const auto& named) { return !named.second.reason.empty(); };
  if (std::ranges::any_of(key.state.timers, has_failed)) {
    troubled_.insert(key.name);
  } else {
    troubled_.erase(key.name);
  }
  work().review(key);
}

void memory_keys::list_troubled_timers(std::vector<pending_entry>& entries,
                                       std::size_t limit) const {
  for (const std::string& key : troubled_) {
    const entry_ptr found = key_table::entries().find(key);
    for (const auto& [name, timer] : found->state.timers) {
      if (entries.size() >= limit) return;
      if (!timer.reason.empty())
        entries.push_back(entry_of(service(), key, timer_to_wire(name, timer, parts().context)));
    }
  }
}

void memory_keys::borrow_for_turn(const entry_ptr& key) {
  give_back(*key);
  const error problem = borrow(key, false);
  if (!problem) return;
  const bool is_full = problem.code == errc::overloaded;
  if (is_full) limits().count_rejection();
  key->waiting.take(key->waiting.begin())
      .done(is_full ? rejected(problem) : misrouted(problem.text));
}

void memory_keys::begin_turn(const entry_ptr& key) {
  std::optional<key_loan>& loan = key->loan;
  if (!loan || loan->turns_left == 0) return borrow_for_turn(key);
  loan = {.turns_left = loan->turns_left - 1, .was_used = true};
  waiting_request request = key->waiting.take(key->waiting.begin());
  turn current{std::move(request.done)};
  key->is_busy = true;
  key->may_have_moved = false;
  if (notes_begun_ && !key->state.bytes && !request.call.needs_state())
    absences_.note_begun(service(), key->name);
  if (!request.call.has_order()) return execute(key, std::move(request), std::move(current));
  const wire::Order& order = request.call.order();
  if (order.kind() == wire::Order::RESET_KEY) {
    troubles().forget(key->name);
    return commit(key, {}, {.bytes = std::string(), .is_erased = true}, current);
  }
  wire::Reply reply;
  for (const std::string& id : order.ids()) {
    if (work().steer_timer(*key, order.kind(), id)) reply.add_keys(id);
  }
  commit(key, std::move(reply), key->state, current);
}

std::optional<wire::Reply> memory_keys::check_change(const key_entry& /*key*/,
                                                     const key_state& state,
                                                     const turn& /*current*/) {
  if (auto problem = check_state_size(state, 0, parts().context.settings)) return failure(problem);
  if (!state.sends.empty()) return failure(missing_outbox());
  return std::nullopt;
}

void memory_keys::commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
                         const turn& current) {
  if (!key->is_dropped) {
    if (state.bytes) {
      key->was_erased = state.is_erased;
      key->state = state.is_erased ? key_state{} : std::move(state);
      ++key->version;
      if (key->was_erased) give_back(*key);  // Its watchers must hear of it before it begins again.
    }
    review(*key);
  } else if (state.bytes) {
    reply = uncommitted("the node has lost the key during the request");
  }
  end_turn(key, current, std::move(reply));
}

// Until the others have settled, one of them may have a newer state, or repeat a handover of one that was erased.
void memory_keys::drop_unless_needed(const entry_ptr& key) {
  if (leaving_.contains(key->name)) {
    if (key->loan && !key->state.bytes) drop(key);
    return;
  }
  give_back(*key);
  if ((key->may_have_moved || key->was_erased) && !(owns(key->name) && others_have_settled())) {
    unsettled_.insert(key->name);
  } else if (key->state.timers.empty()) {
    drop(key);
  } else {
    key->may_have_moved = false;
  }
}

void memory_keys::on_drop(key_entry& key) {
  if (std::exchange(key.loan, std::nullopt)) lender_->give_back(key.name, {}, true);
  leaving_.erase(key.name);
  troubled_.erase(key.name);
}

void memory_keys::abandon() {
  if (size() > 0)
    parts().context.log.warn("keys_dropped",
                             {{"service", service()}, {"keys", std::to_string(size())}});
  close_lender();
  drop_all();
  leaving_.clear();
  check_.reset();
  search_.reset();
  is_discarding_ = false;
  if (parts().directory.own_offer(service()) != nullptr) return;
  has_seen_store_ = false;
  lender_.reset();
}

void memory_keys::forget(const std::string& name) {
  if (const entry_ptr key = entries().find(name)) drop(key);
  lender_->clear(name);
}

// A key whose handover has begun may have arrived, and may have changed without beginning anew.
void memory_keys::suspend(std::uint64_t incarnation) {
  if (size() == 0 || has_seen_store_) return abandon();
  if (is_suspended()) return discard_all();
  is_open_ = false;
  lender_->set_ownership({}, false, false);
  search_.reset();
  stale_keys_ = 0;
  check_.emplace(parts(), absences_, service(), incarnation);
  std::vector<std::string> names(leaving_.begin(), leaving_.end());
  names.insert(names.end(), unsettled_.begin(), unsettled_.end());
  for (const std::string& name : names) {
    const entry_ptr key = entries().find(name);
    if (!key || !key->may_have_moved) continue;
    ++stale_keys_;
    forget(name);
  }
}

void memory_keys::receive(const std::string& member, const wire::AbsenceReport& report) {
  if (!check_) return;
  if (check_->receive(member, report)) {
    for (const std::string& name : report.keys()) {
      if (lender_->has_state(name)) ++stale_keys_;
      forget(name);
    }
  }
  apply_placement();
}

void memory_keys::continue_check() {
  const return_check::verdict outcome = check_ ? check_->advance() : return_check::verdict::open;
  if (outcome == return_check::verdict::open) return;
  if (outcome == return_check::verdict::failed) return discard_all();
  check_.reset();
  placement_hash_ = 0;
  const logger& log = parts().context.log;
  if (stale_keys_ > 0)
    log.warn("keys_dropped", {{"service", service()}, {"keys", std::to_string(stale_keys_)}});
  log.info("keys_kept", {{"service", service()}, {"keys", std::to_string(size())}});
}

void memory_keys::discard_all() {
  if (size() <= keys_in_slice) return abandon();
  if (std::exchange(is_discarding_, true)) return;
  parts().context.log.warn("keys_dropped",
                           {{"service", service()}, {"keys", std::to_string(size())}});
  check_.reset();
  begin_search();
}

// The gate is closed to the key, so it cannot begin here once it is found to be missing.
wire::Reply memory_keys::fetch(const std::string& name, std::uint64_t placement) {
  if (is_suspended() || placement != placement_hash_ || owns(name))
    return misrouted("the members do not agree on the owners yet");
  if (!lender_->exists(name) && !entries().find(name)) return {};
  leaving_.insert(name);
  std::vector<handover_batch> batches;
  if (handover_bytes_ < 2 * max_handover_bytes) add_to_batch(name, batches);
  for (handover_batch& batch : batches) hand_over(std::move(batch));
  return misrouted(moving_key().text);
}

bool memory_keys::is_settled(const std::string& name, bool fetches) {
  if (!lender_ || has_seen_store_ || is_suspended() || !owns(name)) return false;
  const entry_ptr key = entries().find(name);
  return others_have_settled() || (lender_->has_state(name) && !(key && key->may_have_moved)) ||
         (fetches && fetches_.is_clear(name));
}

void memory_keys::tick() {
  troubles().forget_old_failures();
  read_news();
  for (const auto& name : std::exchange(unsettled_, {})) {
    if (const entry_ptr key = entries().find(name)) advance(key);
  }
  if (leaving_.size() >= enough_leaving_keys) search_slice();
  work().tick();
}

void memory_keys::wake() {
  if (work().next_due() <= parts().context.now) work().tick();
  if (search_) apply_placement();
  scan_slice();
  parts().context.wake_keys_by(work().next_due());
}

void memory_keys::apply_placement() {
  if (parts().directory.own_offer(service()) == nullptr) return;
  continue_check();
  if (is_discarding_) search_slice();
  if (is_suspended()) return;
  const auto* offer = parts().directory.own_offer(service());
  if (offer->kind() != wire::Offer::KEYED_IN_MEMORY) return continue_handovers();
  const service_placement& placement = *parts().directory.find(service());
  const bool goes_to_store =
      !placement.owners.empty() && std::ranges::all_of(placement.owners, stores_keys);
  const bool is_news = goes_to_store && !std::exchange(has_seen_store_, true);
  const bool has_changed = std::exchange(placement_hash_, placement.hash) != placement.hash;
  const bool opens = placement.others_have_settled && !has_seen_store_;
  const bool notes_begun = absences_.wants_keys_of(service());
  const bool has_other_notes = std::exchange(notes_begun_, notes_begun) != notes_begun;
  if (std::exchange(is_open_, opens) != opens || has_changed || is_news || has_other_notes) {
    lender_->set_ownership(has_seen_store_ ? key_ownership() : key_ownership(placement.owners),
                           opens, notes_begun);
    fetches_.reset();
  }
  if (has_changed || is_news) begin_search();
  if (has_seen_store_ && !goes_to_store) follow_into_store();
  continue_handovers();
}

// Keys that were to leave may stay now. Those that wait until the others have settled may have nothing but their entries.
// A member that is absent may have a copy of a key whose handover it has not confirmed.
void memory_keys::begin_search() {
  search_ = first_slice();
  std::set<std::string> names = std::exchange(leaving_, {});
  names.insert(unsettled_.begin(), unsettled_.end());
  for (const std::string& name : names) {
    if (!owns(name)) leaving_.insert(name);
    const entry_ptr key = entries().find(name);
    if (!key) continue;
    if (notes_begun_ && key->may_have_moved) absences_.note_begun(service(), name);
    advance(key);
  }
}

void memory_keys::search_slice() {
  if (!search_) return;
  std::vector<std::string> names;
  if (lender_)
    lender_->for_each(*search_, [&](const key_summary& key) { names.push_back(key.name); });
  if (++search_->index == search_->count) search_.reset();
  for (std::string& name : names) {
    if (is_discarding_) {
      forget(name);
    } else if (!owns(name)) {
      leaving_.insert(std::move(name));
    }
  }
  if (search_) return parts().context.wake_keys_by(parts().context.now + pause_between_slices);
  if (!std::exchange(is_discarding_, false)) return;
  drop_all();
  leaving_.clear();
  placement_hash_ = 0;
}

// If this node is handing over the same key, both would drop it. So it accepts none that is busy.
void memory_keys::adopt(const entry_ptr& key, wire::KeyHandover moved, time_point /*deadline*/,
                        reply_callback done) {
  if (is_suspended()) return done(misrouted("the new owner is not ready"));
  if (const error problem = borrow(key, true)) return done(misrouted(problem.text));
  if (moved.version() < key->version) return done({});
  if (key->is_busy || !owns(key->name)) return done(misrouted("the new owner is not ready"));
  const auto pending = decode_work(moved.timers());
  if (!pending) return done(failure(pending.error()));
  key->state = {.bytes = std::move(*moved.mutable_state()),
                .timers = timers_from_wire(*pending, parts().context)};
  review(*key);
  key->loan = {.was_used = true};
  key->version = moved.version();
  key->may_have_moved = moved.repeated();
  if (local_actors* const actors = parts().context.services.actors();
      actors != nullptr && moved.life() != 0)
    actors->set_life(service(), key->name, moved.life());
  done({});
}

void memory_keys::hand_over(handover_batch batch) {
  auto finish = [this, keys = std::move(batch.keys),
                 bytes = batch.bytes](const wire::Reply& reply) {
    handover_bytes_ -= bytes;
    const std::set<std::string_view> refused(reply.keys().begin(), reply.keys().end());
    bool has_progress = false;
    for (const entry_ptr& key : keys) {
      key->is_busy = false;
      if (!reply.error_code().empty() || key->is_dropped || refused.contains(key->name)) {
        advance(key);
        continue;
      }
      parts().context.count(event::key_moved);
      drop(key);
      has_progress = true;
    }
    if (has_progress) continue_handovers();
  };
  const auto max_time = handover_intervals * parts().context.interval +
                        static_cast<std::int64_t>(handover_bytes_) * handover_time_per_byte;
  batch.call.set_service(service());
  batch.call.set_priority(wire::Call::URGENT);
  parts().calls.start({.call = std::move(batch.call),
                       .deadline = parts().context.now + max_time,
                       .done = std::move(finish),
                       .has_one_attempt = true});
}

void memory_keys::add_to_batch(const std::string& name, std::vector<handover_batch>& batches) {
  const entry_ptr key = use(name);
  if (borrow(key, true)) return drop(key);  // The service has ended.
  advance(key);
  const provider* successor = key->is_busy || !key->state.bytes ? nullptr : owner(name);
  if (successor == nullptr || (has_seen_store_ && !stores_keys(*successor))) return;
  auto batch = std::ranges::find_if(batches, [successor](const handover_batch& open) {
    return open.call.handovers_size() > 0 && open.bytes < max_batch_bytes &&
           open.call.target() == successor->node->name();
  });
  if (batch == batches.end()) {
    batch = batches.emplace(batches.end());
    batch->call.set_target(successor->node->name());
    batch->call.set_handover_version(1);
  }
  wire::KeyHandover& moved = *batch->call.add_handovers();
  moved.set_key(name);
  moved.set_state(*key->state.bytes);
  moved.set_timers(encode_work(service(), timers_to_wire(key->state.timers, parts().context)));
  moved.set_version(key->version);
  if (local_actors* const actors = parts().context.services.actors()) {
    wire::Life question;
    question.set_key(name);
    moved.set_life(actors->find_life(service(), question, 0).life());
  }
  moved.set_repeated(std::exchange(key->may_have_moved, true));
  const std::size_t bytes =
      std::max(max_handover_bytes / max_keys_on_way_to(*successor), moved.ByteSizeLong());
  if (!successor->offer->knows_identities()) to_single_handover(batch->call);
  batch->keys.push_back(key);
  batch->bytes += bytes;
  handover_bytes_ += bytes;
  key->is_busy = true;
}

void memory_keys::continue_handovers() {
  if (parts().directory.own_offer(service()) == nullptr || is_suspended()) return;
  if (leaving_.size() < enough_leaving_keys) search_slice();
  std::vector<handover_batch> batches;
  // Waiting for room keeps the batches from getting ever smaller.
  const bool has_room = handover_bytes_ + max_batch_bytes <= max_handover_bytes;
  for (std::size_t turns = std::min(leaving_.size(), enough_leaving_keys);
       has_room && handover_bytes_ < max_handover_bytes && turns > 0; --turns) {
    const auto next = leaving_.upper_bound(last_handover_);
    last_handover_ = next == leaving_.end() ? *leaving_.begin() : *next;
    add_to_batch(last_handover_, batches);
  }
  for (handover_batch& batch : batches) hand_over(std::move(batch));
  announce_progress();
}

void memory_keys::announce_progress() {
  service_directory& directory = parts().directory;
  const wire::Offer& offer = *directory.own_offer(service());
  if (offer.empties_memory() && size() == 0)
    return directory.update_own_offer(service(),
                                      [](wire::Offer& own) { own.set_empties_memory(false); });
  if (offer.kind() != wire::Offer::KEYED_IN_MEMORY) return;
  if (has_seen_store_ && size() == 0) return follow_into_store();
  const auto settled = has_settled() ? placement_hash_ : 0;
  if (offer.settled_placement() == settled) return;
  directory.update_own_offer(service(),
                             [&](wire::Offer& own) { own.set_settled_placement(settled); });
}

void memory_keys::follow_into_store() {
  parts().context.log.warn(
      "keys_follow_into_store",
      {{"service", service()},
       {"reason", "other members have recovery = store; to end that, stop all of them at once"}});
  parts().directory.update_own_offer(service(), [this](wire::Offer& own) {
    own.set_kind(wire::Offer::KEYED_IN_STORE);
    own.set_empties_memory(size() > 0);
  });
  begin_search();
}

}  // namespace troupe::cluster

#include "actors/cluster/entities/memory_keys.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/timer_encoding.hpp"
#include "actors/cluster/entities/timer_rules.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t keys_in_slice = 2048;  // It takes about a millisecond.
constexpr duration pause_between_slices = std::chrono::microseconds(200);

bool has_failed_timer(const detail::key_timers& timers) {
  return std::ranges::any_of(timers,
                             [](const auto& named) { return !named.second.reason.empty(); });
}

wire::Reply reply_to_handover(bool has_key) {
  return has_key ? wire::Reply() : misrouted("the new owner is not ready");
}

// Without it the states may be stale, so they must neither run nor move.
bool has_tenure(const cluster_parts& parts) {
  return !parts.members.is_partitioned() && parts.context.now < parts.members.tenure_end();
}

bool has_only_storing_owners(const service_placement& placement) {
  return !placement.owners.empty() && std::ranges::all_of(placement.owners, stores_keys);
}

}  // namespace

memory_keys::memory_keys(cluster_parts parts, const std::string& service, absences& witnesses)
    : parts_(parts),
      service_(service),
      absences_(witnesses),
      fetches_(parts, service, [this](const std::string& key) {
        memory_->with_admission([&](key_admission& admission) { admission.mark_as_clear(key); });
      }) {}

bool memory_keys::owns(const std::string& name) const {
  const service_placement* const placement = parts_.directory.find(service_);
  const provider* const found = placement == nullptr ? nullptr : owner_of(name, placement->owners);
  return found != nullptr && found->node->is_self && !stores_keys(*found);
}

std::vector<std::string> memory_keys::doubtful_keys() const {
  std::vector<std::string> names;
  memory_->with_admission([&](const key_admission& admission) {
    names.assign(admission.doubtful().begin(), admission.doubtful().end());
  });
  return names;
}

void memory_keys::close() {
  placement_hash_ = 0;
  others_have_settled_ = false;
  fetches_.reset();
  handovers_.reset();
  troubled_.clear();
  if (!memory_) return;
  memory_->set_rules({});
  memory_->clear();
  std::vector<std::string> begun;
  memory_->with_admission(
      [&](key_admission& admission) { begun = std::exchange(admission, {}).take_begun(); });
  for (const std::string& name : begun) absences_.note_begun(service_, name);
}

void memory_keys::set_memory(std::unique_ptr<key_memory> memory) {
  close();
  memory_ = std::move(memory);
  if (memory_) memory_->call_at_urgent_news([this] { read_news(); });
}

std::size_t memory_keys::size() const {
  return std::max(memory_ ? memory_->size() : 0, handovers_.size());
}

void memory_keys::submit(arriving_call&& arriving, reply_callback done) {
  wire::Call& call = arriving.call;
  if (!memory_) return done(misrouted(moving_key().text));
  if (is_message(call) && is_paused_) {
    return done(
        misrouted(concat({parts_.members.self().name(),
                          " is not sure that it still owns the key, since it is partitioned "
                          "from the majority of its cluster or was paused"})));
  }
  if (is_message(call)) return memory_->call(std::move(arriving), std::move(done));
  if (call.order().kind() == wire::Order::FETCH_KEY)
    return done(fetch(call.key(), call.order().placement()));
  if (call.has_order())
    return execute_order(call.key(), call.order(), arriving.deadline, std::move(done));
  wire::Reply reply;
  for (wire::KeyHandover& moved : *call.mutable_handovers()) {
    std::string name = moved.key();
    if (error_in(adopt(std::move(moved)))) reply.add_keys(std::move(name));
  }
  done(std::move(reply));
}

void memory_keys::execute_order(const std::string& name, const wire::Order& order,
                                time_point deadline, reply_callback done) {
  if (order.kind() == wire::Order::RESET_KEY) {
    read_news();
    troubles_.forget(name);
  }
  const auto reply = std::make_shared<wire::Reply>();
  memory_->edit_in_turn(
      name, deadline,
      [order, reply, now = parts_.context.now](key_record& record) {
        if (order.kind() == wire::Order::RESET_KEY) return key_edit::erase;
        for (const std::string& id : order.ids()) {
          if (steer_timer(record.timers, order.kind(), id, now)) reply->add_keys(id);
        }
        return reply->keys().empty() ? key_edit::none : key_edit::change_timers;
      },
      [reply, done = std::move(done)](bool has_run) {
        done(has_run ? std::move(*reply) : misrouted(moving_key().text));
      });
}

void memory_keys::forget_work(const work_filter& is_chosen, std::function<void()> done) {
  if (!memory_) return done();
  const auto orders = std::make_shared<std::map<std::string, wire::Order>>();
  scanner(0)(
      [this, orders, is_chosen](const key_summary& key) {
        if (key.timers == nullptr) return;
        for (const auto& [name, timer] : *key.timers) {
          const pending_entry entry =
              entry_of(service_, key.name, timer_to_wire(name, timer, parts_.context));
          if (is_chosen(entry)) (*orders)[key.name].add_ids(entry.id);
        }
      },
      [this, orders, done = std::move(done)] {
        for (auto& [name, order] : *orders) {
          order.set_kind(wire::Order::DROP_WORK);
          if (memory_) execute_order(name, order, time_point::max(), [](const wire::Reply&) {});
        }
        done();
      });
}

key_slice memory_keys::first_slice(std::size_t stored) const {
  return {.count =
              static_cast<std::uint32_t>(std::bit_ceil((size() + stored) / keys_in_slice + 1))};
}

key_scan memory_keys::scanner(std::size_t stored) {
  return [this, stored](key_visitor visit, std::function<void()> done) {
    scans_.push_back({first_slice(stored), std::move(visit), std::move(done)});
    scan_slice();
  };
}

void memory_keys::list(const wire::Call& call, std::size_t stored, reply_callback done) {
  const std::size_t limit = std::clamp<std::size_t>(call.order().limit(), 1, 1000);
  const auto names = std::make_shared<std::set<std::string>>();
  scanner(stored)(
      [names, after = call.key(), limit](const key_summary& key) {
        if (!key.has_state || key.name <= after ||
            (names->size() == limit && key.name > *names->rbegin()))
          return;
        names->insert(key.name);
        if (names->size() > limit) names->erase(std::prev(names->end()));
      },
      [names, done = std::move(done)] {
        wire::Reply reply;
        for (const std::string& name : *names) reply.add_keys(name);
        done(std::move(reply));
      });
}

void memory_keys::scan_slice() {
  if (scans_.empty()) return;
  open_scan& first = scans_.front();
  if (memory_) memory_->for_each(first.next, first.visit);
  std::function<void()> done;
  if (++first.next.index == first.next.count) {
    done = std::move(first.done);
    scans_.pop_front();
  }
  if (!scans_.empty()) parts_.context.wake_keys_by(parts_.context.now + pause_between_slices);
  if (done) done();
}

void memory_keys::read_news() {
  if (!memory_) return;
  const std::map<std::string, key_news> all = memory_->take_news();
  std::vector<std::string> begun;
  std::set<std::string> wanted;
  memory_->with_admission([&](key_admission& admission) {
    begun = admission.take_begun();
    wanted = admission.take_wanted();
  });
  for (const std::string& name : begun) absences_.note_begun(service_, name);
  for (const std::string& name : wanted) std::ignore = is_settled(name, true);
  const std::size_t troubled_before = troubled_.size();
  for (const auto& [name, news] : all) {
    if (news.failures > 0) troubles_.count_failure(name, news.last_error, news.failures);
    if (news.has_failed_timer) troubled_.insert(name);
    if (!news.log_event.empty())
      parts_.context.log.warn(news.log_event, {{"service", service_}, {"reason", news.reason}});
    for (const wire::KeyHold& waiter : news.waiters) troubles_.begin_search(*memory_, name, waiter);
  }
  review_troubled(2 * (troubled_.size() - troubled_before));
}

void memory_keys::review_troubled(std::size_t count) {
  for (count = std::min(count, troubled_.size()); count > 0; --count) {
    const auto next = troubled_.upper_bound(last_reviewed_);
    last_reviewed_ = next == troubled_.end() ? *troubled_.begin() : *next;
    if (!has_failed_timer(memory_->timers_of(last_reviewed_))) troubled_.erase(last_reviewed_);
  }
}

void memory_keys::list_troubled_timers(std::vector<pending_entry>& entries,
                                       std::size_t limit) const {
  for (const std::string& key : troubled_) {
    for (const auto& [name, timer] : memory_->timers_of(key)) {
      if (entries.size() >= limit) return;
      if (!timer.reason.empty())
        entries.push_back(entry_of(service_, key, timer_to_wire(name, timer, parts_.context)));
    }
  }
}

void memory_keys::abandon() {
  if (size() > 0)
    parts_.context.log.warn("keys_dropped",
                            {{"service", service_}, {"keys", std::to_string(size())}});
  close();
  check_.reset();
  search_.reset();
  is_discarding_ = false;
  if (parts_.directory.own_offer(service_) != nullptr) return;
  has_seen_store_ = false;
  memory_.reset();
}

// A key whose handover has begun may have arrived, and may have changed without beginning anew.
void memory_keys::suspend(std::uint64_t incarnation) {
  if (size() == 0 || has_seen_store_) return abandon();
  if (is_suspended()) return discard_all();
  memory_->set_rules({});
  fetches_.reset();
  search_.reset();
  stale_keys_ = 0;
  check_.emplace(parts_, absences_, service_, incarnation);
  for (const std::string& name : doubtful_keys()) {
    if (memory_->version_of(name)) ++stale_keys_;
    memory_->clear(name);
  }
}

void memory_keys::receive(const std::string& member, const wire::AbsenceReport& report) {
  if (!check_) return;
  if (check_->receive(member, report)) {
    for (const std::string& name : report.keys()) {
      if (memory_->version_of(name)) ++stale_keys_;
      memory_->clear(name);
    }
  }
  apply_placement();
}

// Members that have forgotten this node would take its absence for a new one, in which no key has begun.
void memory_keys::continue_check() {
  const member& self = parts_.members.self();
  if (check_ && self.is_gone() && parts_.context.now - self.since >= member_table::retention)
    return discard_all();
  const return_check::verdict outcome = check_ ? check_->advance() : return_check::verdict::open;
  if (outcome == return_check::verdict::open) return;
  if (outcome == return_check::verdict::failed) return discard_all();
  check_.reset();
  placement_hash_ = 0;
  const logger& log = parts_.context.log;
  if (stale_keys_ > 0)
    log.warn("keys_dropped", {{"service", service_}, {"keys", std::to_string(stale_keys_)}});
  log.info("keys_kept", {{"service", service_}, {"keys", std::to_string(memory_->size())}});
}

void memory_keys::discard_all() {
  if (size() <= keys_in_slice) return abandon();
  if (std::exchange(is_discarding_, true)) return;
  parts_.context.log.warn("keys_dropped",
                          {{"service", service_}, {"keys", std::to_string(size())}});
  check_.reset();
  search_ = first_slice();
}

// The key is not admitted, so it cannot begin here once it is found to be missing.
wire::Reply memory_keys::fetch(const std::string& name, std::uint64_t placement) {
  if (is_suspended() || awaits_former_owner_ || placement != placement_hash_ || owns(name))
    return misrouted("the members do not agree on the owners yet");
  if (!memory_->exists(name)) return {};
  if (has_tenure(parts_)) handovers_.send_first(name, has_seen_store_);
  return misrouted(moving_key().text);
}

bool memory_keys::is_settled(const std::string& name, bool fetches) {
  if (!memory_ || has_seen_store_ || is_suspended() || is_paused_ || !owns(name)) return false;
  const bool has_state = memory_->version_of(name).has_value();
  bool is_certain = false;
  memory_->with_admission([&](const key_admission& admission) {
    is_certain = !admission.is_on_its_way(name) &&
                 (admission.is_settled() || (has_state && !admission.doubtful().contains(name)) ||
                  (fetches && admission.is_clear(name)));
  });
  if (!is_certain && fetches && !awaits_former_owner_) fetches_.ask(name);
  return is_certain;
}

// If this node is handing over the same key, both would drop it. So it accepts none that is on its way.
wire::Reply memory_keys::adopt(wire::KeyHandover moved) {
  if (is_suspended()) return reply_to_handover(false);
  const auto pending = decode_work(moved.timers());
  if (!pending) return failure(pending.error());
  const std::string& name = moved.key();
  const bool is_own = owns(name);
  bool is_stale = false;
  bool is_taken = false;
  const auto decide = [&](std::uint64_t own_version, bool may_take) {
    memory_->with_admission([&](key_admission& admission) {
      if (admission.is_on_its_way(name)) return;
      is_stale = moved.version() < admission.first_version(name) + own_version;
      is_taken = !is_stale && may_take;
      if (is_taken) admission.note_arrival(name, moved.repeated());
    });
  };
  const bool is_idle = memory_->edit_now(name, [&](key_record& record) {
    decide(record.version, is_own);
    if (!is_taken) return key_edit::none;
    record = {.bytes = std::move(*moved.mutable_state()),
              .timers = timers_from_wire(*pending, parts_.context),
              .version = moved.version(),
              .life = moved.life()};
    if (has_failed_timer(record.timers)) troubled_.insert(name);
    memory_->add_requests(moved);
    return key_edit::replace;
  });
  if (!is_idle) decide(memory_->version_of(name).value_or(0), false);
  return reply_to_handover(is_stale || is_taken);
}

void memory_keys::tick() {
  constexpr std::size_t reviews_of_tick = 64;
  troubles_.forget_old_failures();
  read_news();
  review_troubled(reviews_of_tick);
  if (handovers_.size() >= key_handovers::enough_keys) search_slice();
}

void memory_keys::wake() {
  if (search_ || is_paused_) apply_placement();
  scan_slice();
}

void memory_keys::apply_placement() {
  if (!memory_ || parts_.directory.own_offer(service_) == nullptr) return;
  continue_check();
  if (is_discarding_) search_slice();
  if (is_suspended()) return;
  if (parts_.directory.own_offer(service_)->kind() != wire::Offer::KEYED_IN_MEMORY)
    return continue_handovers();
  const service_placement& placement = *parts_.directory.find(service_);
  const bool goes_to_store = has_only_storing_owners(placement);
  const bool is_news = goes_to_store && !std::exchange(has_seen_store_, true);
  const bool has_changed = std::exchange(placement_hash_, placement.hash) != placement.hash;
  update_rules(placement, has_changed || is_news);
  if (has_seen_store_ && !goes_to_store) follow_into_store();
  continue_handovers();
}

void memory_keys::update_rules(const service_placement& placement, bool has_other_owners) {
  membership& members = parts_.members;
  memory_->admit_calls_until(members.tenure_end());
  bool has_changed = has_other_owners;
  const auto update = [&has_changed](bool& current, bool next) {
    has_changed |= std::exchange(current, next) != next;
  };
  update(is_paused_, !has_tenure(parts_));
  update(awaits_former_owner_, members.has_open_promise());
  update(others_have_settled_,
         placement.others_have_settled && !has_seen_store_ && !awaits_former_owner_);
  update(notes_begun_, absences_.wants_keys_of(service_));
  if (has_other_owners) begin_search();
  if (!has_changed) return;
  memory_->set_rules({.own = has_seen_store_ ? key_ownership() : key_ownership(placement.owners),
                      .is_settled = others_have_settled_,
                      .notes_begun = notes_begun_,
                      .is_paused = is_paused_});
  fetches_.reset();
}

// Keys that were to leave may stay now. A member that is absent may have a copy of a key whose handover it has not confirmed.
void memory_keys::begin_search() {
  search_ = first_slice();
  handovers_.keep_if([this](const std::string& name) { return !owns(name); });
  if (!notes_begun_) return;
  for (const std::string& name : doubtful_keys()) absences_.note_begun(service_, name);
}

void memory_keys::search_slice() {
  if (!search_) return;
  std::vector<std::string> names;
  memory_->for_each(*search_, [&](const key_summary& key) {
    if (!key.is_stored) names.push_back(key.name);
  });
  if (++search_->index == search_->count) search_.reset();
  for (std::string& name : names) {
    if (is_discarding_) {
      memory_->clear(name);
    } else if (!owns(name)) {
      handovers_.add(std::move(name));
    }
  }
  if (search_) return parts_.context.wake_keys_by(parts_.context.now + pause_between_slices);
  if (std::exchange(is_discarding_, false)) close();
}

void memory_keys::continue_handovers() {
  if (parts_.directory.own_offer(service_) == nullptr || is_suspended()) return;
  if (handovers_.size() < key_handovers::enough_keys) search_slice();
  if (has_tenure(parts_)) handovers_.send_next(has_seen_store_);
  announce_progress();
}

void memory_keys::announce_progress() {
  service_directory& directory = parts_.directory;
  const wire::Offer& offer = *directory.own_offer(service_);
  if (offer.empties_memory() && size() == 0)
    return directory.update_own_offer(service_,
                                      [](wire::Offer& own) { own.set_empties_memory(false); });
  if (offer.kind() != wire::Offer::KEYED_IN_MEMORY) return;
  if (has_seen_store_ && size() == 0) return follow_into_store();
  const auto settled = has_settled() && !awaits_former_owner_ ? placement_hash_ : 0;
  if (offer.settled_placement() == settled) return;
  directory.update_own_offer(service_,
                             [&](wire::Offer& own) { own.set_settled_placement(settled); });
}

void memory_keys::follow_into_store() {
  parts_.context.log.warn(
      "keys_follow_into_store",
      {{"service", service_},
       {"reason", "other members have recovery = store; to end that, stop all of them at once"}});
  parts_.directory.update_own_offer(service_, [this](wire::Offer& own) {
    own.set_kind(wire::Offer::KEYED_IN_STORE);
    own.set_empties_memory(size() > 0);
  });
  begin_search();
}

}  // namespace troupe::cluster

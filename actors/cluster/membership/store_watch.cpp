#include "actors/cluster/membership/store_watch.hpp"

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

// No key has this lease, because each service has a name.
constexpr const char* store_probe_lease = ":probe";

// A full disk or a standby still serves reads. `identify` comes only before all other requests.
bool is_evidence_of_store(store_request::action kind) {
  using action = store_request::action;
  return kind == action::write_key || kind == action::claim_key || kind == action::acquire ||
         kind == action::renew || kind == action::identify;
}

bool shares_stored_service(const wire::Member& self, const wire::Member& peer) {
  const auto is_shared = [](const wire::Offer& own, const wire::Offer& other) {
    return needs_shared_store(own) && own.kind() == other.kind() &&
           own.service() == other.service();
  };
  return std::ranges::find_first_of(self.offers(), peer.offers(), is_shared) != self.offers().end();
}

}  // namespace

bool needs_shared_store(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_STORE || offer.kind() == wire::Offer::SINGLETON;
}

bool reaches_shared_store(const member& node, const membership& members) {
  return node.is_up() && !node.record.store_lost() && !node.record.store_id().empty() &&
         node.record.store_id() == members.store_id();
}

store_request generation_check() {
  return {.kind = store_request::action::read_fencing, .lease = store_probe_lease};
}

void store_watch::execute(store_request request, callback done) {
  const bool is_evidence = is_evidence_of_store(request.kind);
  if (is_evidence && !waiting_since_) waiting_since_ = context_->now;
  request.generation = context_->store_generation;
  auto receive = [this, is_evidence, generation = request.generation, start = context_->now,
                  needs_generation = request.needs_generation(),
                  identifies = request.kind == store_request::action::identify,
                  done = std::move(done)](result<store_response> response) {
    record_outcome(is_evidence, response ? errc::none : response.error().code);
    if (!response) return done(std::move(response));
    if (identifies) on_identified(*response, start);
    if (error problem = follow_generation(generation, needs_generation, response->generation))
      return done(std::move(problem));
    done(std::move(response));
  };
  store_.execute(std::move(request), std::move(receive));
}

error store_watch::follow_generation(std::uint64_t requested, bool needs_it,
                                     std::uint64_t responding) {
  std::uint64_t& known = context_->store_generation;
  if (responding != known && requested == known) {
    known = responding;
    if (requested != 0) context_->log.info("store_restarted");
    on_new_generation();
  }
  if (needs_it && responding == known) context_->generation_seen = context_->now;
  if (!needs_it || (requested == known && responding == known)) return {};
  if (responding != requested) return {errc::fenced, new_generation_text};
  return {errc::unavailable, "the database has restarted or failed over since it has responded"};
}

void store_watch::record_outcome(bool is_evidence, errc code) {
  if (code != errc::none && code != errc::fenced) {
    has_failed_ = true;
    if (!waiting_since_) waiting_since_ = context_->now;
  } else if (is_evidence) {
    has_failed_ = false;
    waiting_since_.reset();
  }
}

bool store_watch::has_waited(duration time) const {
  return waiting_since_ && context_->now - *waiting_since_ >= time;
}

void store_watch::tick(duration stall) {
  if (stall > duration{0}) context_->generation_seen = {};  // The last response may have waited.
  if (stall > duration{0} || members_->check_writing()) {
    // Such a time says nothing about the store.
    steady_since_ = context_->now;
    if (waiting_since_ && !members_->self().record.store_lost()) waiting_since_ = context_->now;
    return;
  }
  if (withdrawn_id_.empty()) {
    consider_withdrawal();
  } else {
    consider_return();
  }
  probe_if_due();
}

bool store_watch::has_successor() const {
  bool is_found = false;
  for (const auto& [name, peer] : members_->table().all()) {
    if (peer.is_self || peer.is_gone() || peer.record.store_id().empty()) continue;
    // Without the id of this node, a wrong store might become that of the cluster.
    if (peer.record.store_id() != members_->store_id()) return false;
    is_found |= reaches_shared_store(peer, *members_) && peer.is_reachable() &&
                shares_stored_service(members_->self().record, peer.record);
  }
  return is_found;
}

void store_watch::probe_if_due() {
  const bool knows_store = !withdrawn_id_.empty() || !members_->self().record.store_id().empty();
  if (!knows_store || context_->now < next_probe_) return;
  const auto awaits_witness = [](const auto& named) {
    const member& node = named.second;
    return node.record.store_lost() && node.is_up() && !node.record.store_id().empty();
  };
  if (withdrawn_id_.empty() && !has_waited(probe_period) &&
      std::ranges::none_of(members_->table().all(), awaits_witness))
    return;
  next_probe_ = time_point::max();
  execute({.kind = store_request::action::claim_key, .lease = store_probe_lease},
          [this, next = context_->now + probe_period](const result<store_response>& /*recorded*/) {
            next_probe_ = next;
          });
}

void store_watch::consider_withdrawal() {
  const time_point now = context_->now;
  const bool is_lost = has_waited(loss_time);
  if (is_lost != members_->self().record.store_lost())
    members_->update_self([is_lost](wire::Member& record) { record.set_store_lost(is_lost); });
  if (!is_lost || members_->self().record.store_id().empty() || !has_successor())
    steady_since_ = now;
  if (now - steady_since_ < witness_time) return;
  steady_since_ = now;
  if (now - last_return_ >= calm_time) return_time_ = {};
  return_time_ = std::clamp(2 * return_time_, min_return_time, max_return_time);
  withdrawn_id_ = members_->self().record.store_id();
  context_->log.warn("placement_left",
                     {{"reason", "this node cannot write to the store, and other members can"}});
  members_->update_self([](wire::Member& record) { record.clear_store_id(); });
}

void store_watch::consider_return() {
  const time_point now = context_->now;
  if (has_failed_ || has_waited(loss_time)) {
    steady_since_ = now;
    return;
  }
  if (now - steady_since_ < return_time_ && has_successor()) return;
  steady_since_ = last_return_ = now;
  context_->log.info("placement_rejoined");
  members_->update_self([this](wire::Member& record) {
    record.set_store_id(std::exchange(withdrawn_id_, {}));
    record.set_store_lost(false);
  });
}

}  // namespace troupe::cluster

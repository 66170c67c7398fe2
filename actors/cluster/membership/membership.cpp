#include "actors/cluster/membership/membership.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

namespace troupe::cluster {
namespace {

// Each member gets this much of an interval, so that a node sends at most 500 heartbeats a second.
constexpr duration interval_per_member = std::chrono::milliseconds(2);
constexpr int intervals_of_doubt = 10;

// A node takes over its name with such a step that older gossip about its predecessor cannot reach it. If
// the other node outbids it again and again, that node is alive.
constexpr std::uint64_t takeover_step = 1000;
constexpr int max_rival_claims = 4;

// Until its first heartbeat, a link has a stand-in without a stamp.
bool has_view(const member& peer, std::uint64_t digest) {
  return peer.link && peer.link->heartbeat.monotonic_ns() != 0 &&
         peer.link->heartbeat.view_digest() == digest;
}

// Whether a member was about to come up when this node lost it, and lost the other half as well. It may have a vote by now.
bool may_have_missed_a_voter(const std::map<std::string, member>& members,
                             const std::function<bool(const member&)>& agrees, duration interval) {
  const duration vouched = membership::vouched_intervals * interval;
  time_point last_news = time_point::min();  // plus `vouched`
  for (const auto& [name, voter] : members) {
    if (voter.is_voter() && !agrees(voter)) last_news = std::max(last_news, voter.vouches_until);
  }
  return std::ranges::any_of(members, [&](const auto& named) {
    const member& peer = named.second;
    const bool was_heard_in_this_state = peer.vouches_until > peer.since + vouched - interval;
    return !peer.is_up() && !peer.has_left() && !peer.is_reachable() && was_heard_in_this_state &&
           peer.vouches_until + vouched > last_news;
  });
}

bool has_unconfirmed_eviction(const std::map<std::string, member>& members) {
  return std::ranges::any_of(members | std::views::values, &member::is_unconfirmed);
}

std::uint64_t next_join_number(const std::map<std::string, member>& members) {
  std::uint64_t last_number = 0;
  for (const auto& [name, peer] : members)
    last_number = std::max(last_number, peer.record.join_number());
  return last_number + 1;
}

std::string store_of_oldest(const std::map<std::string, member>& members) {
  const wire::Member* oldest = nullptr;
  for (const auto& [name, peer] : members) {
    if (peer.is_gone() || peer.record.store_id().empty()) continue;
    if (oldest == nullptr || is_older(peer.record, *oldest)) oldest = &peer.record;
  }
  return oldest == nullptr ? std::string() : oldest->store_id();
}

}  // namespace

membership::membership(cluster_context& context, wire::Member self, sender send)
    : context_(context), table_(context, std::move(self)), send_(std::move(send)) {}

void membership::link_up(const wire::Member& peer) {
  // After so long a time, the others may have declared this node down and forgotten that.
  if (self().is_up() && !has_majority_ && context_.now - last_majority_ > member_table::retention)
    accept_eviction();
  // The peer learns before any call whether it was declared down or has a predecessor.
  wire::Frame frame;
  if (const member* earlier = table_.find(peer.name());
      earlier != nullptr && earlier->record.node_id() != peer.node_id())
    table_.add_to(*frame.mutable_view(), *earlier);
  table_.merge(peer);
  auto* known = table_.find(peer.name());
  if (known == nullptr) return;  // There is no room, and the link ends for want of heartbeats.
  known->link = contact{peer.node_id(), failure_detector(context_.now, context_.interval)};
  known->link->heartbeat.set_view_digest(table_.digest());
  table_.add_to(*frame.mutable_view(), *known);
  table_.add_to(*frame.mutable_view(), self());
  send_(peer.name(), frame);
  update_suspicion(*known);
  auto heartbeat = make_heartbeat();
  heartbeat.mutable_heartbeat()->set_wants_view(!has_view_ || is_unsure_);
  send_heartbeat(*known, heartbeat);
}

void membership::link_down(const std::string& name) {
  auto* peer = table_.find(name);
  if (peer == nullptr || !peer->link) return;
  peer->link->is_overdue = true;
  update_suspicion(*peer);
  peer->link.reset();
}

void membership::receive(const std::string& name, wire::Heartbeat heartbeat) {
  auto* peer = table_.find(name);
  if (peer == nullptr || !peer->link) return;
  context_.services.keep_traces(heartbeat);
  if (heartbeat.wants_view()) {
    wire::Frame frame;
    frame.mutable_view()->set_complete(has_view_);
    for (const auto& [listed_name, listed] : table_.all())
      table_.add_to(*frame.mutable_view(), listed);
    send_(name, frame);
  }
  peer->link->detector.heartbeat(context_.now);
  peer->link->heartbeat = std::move(heartbeat);
  peer->link->is_overdue = false;
  update_suspicion(*peer);
  if (!peer->is_reachable() || peer->suspects(self()) || self().is_gone()) return;
  // By the clock of this node, the heartbeat was not sent before its echo. It may have waited for long since.
  const time_point sent =
      std::min(context_.now, time_point(duration(peer->link->heartbeat.echoed_ns())));
  peer->vouches_until = std::max(peer->vouches_until, sent + vouched_intervals * context_.interval);
  if (!tenure_end_ || *tenure_end_ > context_.now) return;
  tenure_end_.reset();
  context_.wake_keys_by(context_.now);
}

void membership::receive(const wire::View& view) {
  for (const auto& record : view.members()) {
    if (!is_valid(record)) {
      context_.count(event::unknown_frame);
    } else if (record.name() == self().name()) {
      receive_own_name(record);
    } else {
      table_.merge(record);
    }
  }
  tenure_end_.reset();
  if (!view.complete()) return;
  has_view_ = true;
  update_majority();
}

void membership::receive_own_name(const wire::Member& record) {
  const auto& own = self().record;
  if (record.incarnation() < own.incarnation() || own.state() == wire::Member::LEFT) return;
  if (record.node_id() == own.node_id()) {
    if (record.state() == wire::Member::DOWN && !self().is_gone()) accept_eviction();
    return;
  }
  inherits_vote_ |=
      record.state() == wire::Member::UP && (own.state() == wire::Member::JOINING || is_unsure_);
  rival_claims_ =
      std::exchange(rival_id_, record.node_id()) == record.node_id() ? rival_claims_ + 1 : 1;
  if (rival_claims_ >= max_rival_claims && is_older(record, own) &&
      record.state() != wire::Member::LEFT) {
    ++context_.counters.rejections[static_cast<std::size_t>(rejection::duplicate_name)];
    context_.log.error("name_in_use", {{"by", record.address()},
                                       {"advice", "this node leaves; give it another node.name"}});
    return update_self([](wire::Member& next) { next.set_state(wire::Member::LEFT); });
  }
  update_self(
      [&](wire::Member& next) { next.set_incarnation(record.incarnation() + takeover_step); });
}

void membership::accept_eviction() {
  context_.count(event::evicted);
  for (auto& [name, peer] : table_.all()) peer.vouches_until = time_point::min();
  split_won_until_ = time_point::min();
  tenure_end_.reset();
  update_self([](wire::Member& next) {
    next.set_state(wire::Member::DOWN);
    next.set_unconfirmed(true);
  });
  // The others may have declared it long before it has heard of that.
  if (self().record.join_number() != 0) table_.all().at(self().name()).since = last_majority_;
}

void membership::tick(duration stall) {
  const auto now = context_.now;
  context_.interval = std::max<duration>(context_.settings.heartbeat_interval,
                                         interval_per_member * static_cast<int>(table_.size()));
  if (stall > member_table::retention && self().is_up() && table_.size() > 1) accept_eviction();
  // As in Lifeguard (Dadgar, Phillips, Currey, 2018), a node that was slow itself gives others more time.
  if (stall > duration{0}) doubts_itself_until_ = now + intervals_of_doubt * context_.interval;
  const int stretch = now < doubts_itself_until_ ? 2 : 1;
  for (auto& [name, peer] : table_.all()) {
    if (stall > duration{0}) peer.accused_since.reset();
    if (peer.link) {
      auto& detector = peer.link->detector;
      detector.excuse(stall, now);
      peer.link->is_overdue |=
          now - detector.last_heartbeat() > stretch * detector.timeout(context_.interval);
    }
    update_suspicion(peer);
  }
  confirm_evictions({});
  tenure_end_.reset();
  update_majority();
  for (auto& [name, peer] : table_.all()) update_accusation(peer);
  if (now < next_heartbeat_) return;
  table_.forget_gone_members();
  send_heartbeats();
}

void membership::update_suspicion(member& peer) {
  const bool is_late = peer.is_suspect || (peer.link && peer.link->is_overdue) ||
                       context_.now - peer.since > intervals_to_connect * context_.interval;
  const bool is_suspect = !peer.is_gone() && !self().has_left() && !peer.is_reachable() && is_late;
  if (std::exchange(peer.is_suspect, is_suspect) == is_suspect) return;
  next_heartbeat_ = context_.now;
  if (!is_suspect) return context_.log.info("member_heard_again", {{"member", peer.name()}});
  context_.count(event::suspected);
  context_.log.warn("member_suspect", {{"member", peer.name()}});
}

// The counter always votes. Between two halves the store decides, or else the oldest voter (see `split_arbiter`); otherwise a
// cluster that splits evenly would stop on both sides.
membership::vote membership::count_votes(const member& counter, const opinion& agrees) {
  int lead = 0;
  bool all_heed_arbiter = true;
  const member* oldest = &counter;
  // One that was evicted has a say only while it shows that it knows.
  const auto is_for = [&](const member& voter) {
    return (!voter.is_unconfirmed() ||
            (voter.is_reachable() && has_view(voter, table_.digest()))) &&
           agrees(voter);
  };
  for (const auto& [name, voter] : table_.all()) {
    if ((!voter.is_voter() || voter.is_self) && &voter != &counter) continue;
    lead += is_for(voter) ? 1 : -1;
    all_heed_arbiter &= voter.record.heeds_arbiter();
    if (is_older(voter.record, oldest->record)) oldest = &voter;
  }
  if (lead != 0) return lead > 0 ? vote::won : vote::lost;
  if (counter.is_self && may_have_missed_a_voter(table_.all(), is_for, context_.interval))
    return vote::lost;
  if (is_for(*oldest)) return counter.record.heeds_arbiter() ? vote::left_to_store : vote::won;
  return all_heed_arbiter ? vote::left_to_store : vote::lost;
}

bool membership::has_majority_without_self(const member& peer) {
  const auto is_heard = [&peer](const member& voter) { return !peer.suspects(voter); };
  return peer.is_up() && peer.is_reachable() && count_votes(peer, is_heard) == vote::won;
}

void membership::rejoin_through(const std::string& name) {
  update_self([this](wire::Member& next) { next.set_join_number(next_join_number(table_.all())); });
  const member* const peer = table_.find(name);
  if (std::exchange(inherits_vote_, false) || (peer != nullptr && has_majority_without_self(*peer)))
    return;
  const auto is_other_voter = [](const auto& named) {
    return named.second.is_up() && !named.second.is_self;
  };
  if (self().is_up() && std::ranges::any_of(table_.all(), is_other_voter)) accept_eviction();
}

// A new vote must not turn a minority into a second majority, so a majority without it must hear of it. The word of one
// member is not enough, since that may be down without knowing it. A node that returns must also know all that this majority
// does, or it might vouch for others that are down as well.
bool membership::may_come_up() {
  if (count_votes(self(), &member::is_reachable) == vote::lost) return false;
  const auto is_witness = [this](const member& voter) {
    return voter.is_reachable() && (!self().is_gone() || has_view(voter, table_.digest()));
  };
  bool has_voters = false;
  for (const auto& [name, peer] : table_.all()) {
    if (!peer.is_up()) continue;
    has_voters = true;
    if (is_witness(peer) && has_majority_without_self(peer) &&
        count_votes(peer, is_witness) == vote::won)
      return true;
  }
  return !has_voters || inherits_vote_;
}

time_point membership::tenure_end() {
  if (!self().is_up()) return time_point::min();
  if (tenure_end_) return *tenure_end_;
  std::vector<time_point> ends{time_point::max()};
  for (const auto& [name, peer] : table_.all()) {
    if (peer.is_up() && !peer.is_self) ends.push_back(peer.vouches_until);
  }
  std::ranges::sort(ends, std::greater{});
  const auto end_of = [&](vote needed) {
    const auto found = std::ranges::partition_point(ends, [&](time_point end) {
      return count_votes(self(), [end](const member& voter) {
               return voter.is_self || voter.vouches_until >= end;
             }) < needed;
    });
    return found == ends.end() ? time_point::min() : *found;
  };
  return tenure_end_.emplace(
      std::max(end_of(vote::won), std::min(end_of(vote::left_to_store), split_won_until_)));
}

bool membership::has_open_promise() {
  return std::ranges::any_of(table_.all(), [this](const auto& named) {
    return named.second.record.state() == wire::Member::DOWN &&
           context_.now < named.second.promised_until;
  });
}

void membership::release_promise(const std::string& name) {
  if (member* const peer = table_.find(name); peer != nullptr && peer->is_gone())
    peer->promised_until = time_point::min();
}

// All that depends on the owners follows a change of a record.
void membership::set_unsure(bool is_unsure) {
  if (std::exchange(is_unsure_, is_unsure) != is_unsure) update_self([](wire::Member&) {});
}

std::optional<membership::split> membership::find_split() {
  const auto is_in_touch = [this](const member& voter) {
    return voter.is_up() && !voter.is_suspect && !voter.suspects(self());
  };
  if (!self().is_up() || !self().record.heeds_arbiter() ||
      count_votes(self(), is_in_touch) != vote::left_to_store)
    return std::nullopt;
  split found{.claim = {.asker = self().id()}};
  const member* oldest = &self();
  for (const auto& [name, voter] : table_.all()) {
    if (!voter.is_voter()) continue;
    (is_in_touch(voter) ? found.claim.own_half : found.claim.other_half).push_back(voter.id());
    if (voter.is_unconfirmed() || is_due_for_eviction(voter))
      found.claim.to_evict.push_back(voter.id());
    if (is_older(voter.record, oldest->record)) oldest = &voter;
  }
  found.has_oldest = is_in_touch(*oldest);
  return found;
}

// Those that the store has barred for good must go even if they are heard again, since they could never win a split.
void membership::win_split(const split_claim& claim, time_point end) {
  split_won_until_ = end;
  for (auto& [name, peer] : table_.all()) {
    if (peer.is_up() && std::ranges::contains(claim.to_evict, peer.id())) declare_down(peer, false);
  }
  confirm_evictions(claim.to_evict);
  tenure_end_.reset();
  update_majority();
  context_.wake_keys_by(context_.now);
}

// A node that returns counts as the youngest. As the oldest it could win a split against members that have not heard of its return.
void membership::come_up() {
  has_majority_ = true;
  inherits_vote_ = false;
  tenure_end_.reset();
  update_self([&](wire::Member& next) {
    next.set_join_number(next_join_number(table_.all()));
    if (next.state() == wire::Member::DOWN) next.set_incarnation(next.incarnation() + 1);
    next.set_state(wire::Member::UP);
  });
}

void membership::update_majority() {
  if (!has_view_ || self().has_left()) return;
  if (!self().is_up() && may_come_up()) come_up();
  // Members that have just come up get time to connect, so that many at once cause no partition.
  const vote heard = count_votes(self(), [&](const member& voter) {
    return has_majority_ ? !voter.is_suspect : voter.is_reachable();
  });
  // A half goes on while the store decides, since the others cannot take over before its tenure ends.
  const bool has_majority =
      self().is_up() &&
      (heard == vote::won || (heard == vote::left_to_store && context_.now < tenure_end()));
  if (std::exchange(has_majority_, has_majority) != has_majority) {
    context_.log.warn(has_majority ? "majority_regained" : "partitioned");
  }
  if (has_majority_) last_majority_ = context_.now;
  store_id_ = store_of_oldest(table_.all());
}

void membership::update_accusation(member& suspect) {
  const auto accuses = [&](const member& voter) {
    return voter.is_reachable() && voter.suspects(suspect);
  };
  const vote accusation =
      suspect.is_suspect && self().is_up() ? count_votes(self(), accuses) : vote::lost;
  if (accusation == vote::lost) return suspect.accused_since.reset();
  if (!suspect.accused_since) suspect.accused_since = context_.now;
  if (accusation != vote::won || !is_due_for_eviction(suspect)) return;
  declare_down(suspect, false);
  confirm_evictions({});
}

bool membership::is_due_for_eviction(const member& suspect) const {
  return suspect.is_suspect && suspect.accused_since &&
         context_.now - *suspect.accused_since >= stable_intervals * context_.interval;
}

void membership::declare_down(member& suspect, bool is_confirmed) {
  auto record = suspect.record;
  if (suspect.is_gone()) {
    record.set_revision(record.revision() + 1);
  } else {
    context_.count(event::declared_down);
  }
  record.set_state(wire::Member::DOWN);
  record.set_unconfirmed(!is_confirmed && suspect.is_up());
  table_.merge(record);
  tenure_end_.reset();
  broadcast(suspect);
}

// The digest leaves out those that are down, so a member with the same one knows of each eviction.
void membership::confirm_evictions(const std::vector<voter_id>& barred) {
  const bool has_say = self().is_up() || self().record.state() == wire::Member::DOWN;
  if (!has_say || !has_unconfirmed_eviction(table_.all())) return;
  const vote known = count_votes(self(), [this](const member& voter) {
    return voter.is_self || (voter.is_reachable() && has_view(voter, table_.digest()));
  });
  for (auto& [name, peer] : table_.all()) {
    const vote needed = std::ranges::contains(barred, peer.id()) ? vote::left_to_store : vote::won;
    if (peer.is_unconfirmed() && known >= needed) declare_down(peer, true);
  }
}

error membership::remove(const std::string& name) {
  auto* peer = table_.find(name);
  if (peer == nullptr)
    return {errc::bad_input, "there is no member of that name; see `troupe cluster status`"};
  if (!peer->is_gone() && !peer->is_suspect)
    return {errc::bad_input, concat({name, " still responds: let it leave instead"})};
  if (!peer->is_gone()) declare_down(*peer, true);
  // The operator sees these as down, and would not know that they still count.
  for (auto& [other_name, other] : table_.all()) {
    if (other.is_unconfirmed()) declare_down(other, true);
  }
  return {};
}

void membership::form_new_cluster() {
  if (!std::exchange(has_view_, true)) update_majority();
}

void membership::update_self(const std::function<void(wire::Member&)>& change) {
  auto record = self().record;
  change(record);
  record.set_revision(record.revision() + 1);
  if (record.state() != wire::Member::DOWN) record.clear_unconfirmed();
  table_.replace_self(std::move(record));
  broadcast(self());
}

void membership::broadcast(const member& changed) {
  wire::Frame frame;
  table_.add_to(*frame.mutable_view(), changed);
  for (const auto& [name, peer] : table_.all()) {
    if (peer.link) send_(name, frame);
  }
}

wire::Frame membership::make_heartbeat() {
  wire::Frame frame;
  auto& heartbeat = *frame.mutable_heartbeat();
  heartbeat.set_view_digest(table_.digest());
  *heartbeat.mutable_clock() = context_.clock_to_wire();
  heartbeat.set_load(context_.services.load());
  for (const wire::Offer& offer : self().record.offers()) {
    wire::ServiceLoad load = context_.services.load_of(offer.service());
    if (load.workers() > 0)
      (*heartbeat.add_service_loads() = std::move(load)).set_service(offer.service());
  }
  for (const auto& [name, peer] : table_.all()) {
    if (peer.is_suspect) heartbeat.add_suspects(peer.record.node_id());
  }
  std::sort(heartbeat.mutable_suspects()->begin(), heartbeat.mutable_suspects()->end());
  return frame;
}

// No heartbeat names a member that is down, so that must learn first that it is not vouched for.
void membership::send_heartbeat(member& peer, const wire::Frame& heartbeat) {
  if (peer.record.state() == wire::Member::DOWN) {
    wire::Frame frame;
    table_.add_to(*frame.mutable_view(), peer);
    send_(peer.name(), frame);
  } else if (!peer.is_suspect) {
    peer.promised_until = context_.now + (vouched_intervals + 1) * context_.interval;
  }
  send_(peer.name(), heartbeat);
}

void membership::send_heartbeats() {
  next_heartbeat_ = context_.now + context_.interval * 3 / 4;  // the tick after the next one
  std::vector<const member*> differing;
  // No digest shows that another member has confirmed an eviction.
  const bool wants_view = !has_view_ || has_unconfirmed_eviction(table_.all());
  for (const auto& [name, peer] : table_.all()) {
    if (!peer.link || peer.link->is_overdue) continue;
    if (wants_view || peer.link->heartbeat.view_digest() != table_.digest())
      differing.push_back(&peer);
  }
  const auto* source =
      differing.empty() ? nullptr : differing[context_.random.below(differing.size())];
  auto frame = make_heartbeat();
  context_.services.add_kept_traces(*frame.mutable_heartbeat());
  for (auto& [name, peer] : table_.all()) {
    frame.mutable_heartbeat()->set_wants_view(&peer == source || is_unsure_);
    if (peer.link) send_heartbeat(peer, frame);
  }
}

bool membership::is_partitioned() const {
  return self().record.state() == wire::Member::DOWN || (self().is_up() && !has_majority_);
}

error membership::check_writing() const {
  const auto reject = [&](std::string_view reason) {
    return error{errc::unavailable, concat({self().name(), reason})};
  };
  if (is_partitioned()) return reject(" is partitioned from the majority of its cluster");
  if (self().has_left()) return reject(" has left its cluster");
  if (!self().is_up())
    return reject(" has not joined its cluster yet; is a seed of cluster.join reachable?");
  const auto& own_store = self().record.store_id();
  if (own_store.empty() || store_id_.empty() || own_store == store_id_) return {};
  return reject(
      " uses another store than the oldest member; give all nodes the same store.postgresql");
}

}  // namespace troupe::cluster

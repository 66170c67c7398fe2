#include "runtime/cluster/cluster_state.hpp"

#include <troupe/support/number_text.hpp>

#include <algorithm>
#include <utility>

namespace troupe {

std::string_view to_string(member_state state) noexcept {
  switch (state) {
    case member_state::joining: return "joining";
    case member_state::up: return "up";
    case member_state::suspect: return "suspect";
    case member_state::down: return "down";
    case member_state::left: return "left";
  }
  return "unknown";
}

namespace cluster {
namespace {

wire::Member first_record(cluster_context& context, const node_identity& identity) {
  wire::Member record;
  record.set_name(identity.name);
  record.set_node_id(context.random());
  context.clock = wall_clock(context.clock.offset(), record.node_id());
  record.set_incarnation(1);
  record.set_address(identity.address);
  record.set_version(identity.version);
  record.set_capacity(context.settings.capacity);
  record.set_started_ms(context.wall_clock_ms());
  record.set_knows_ejected(true);  // Without it, a member of 0.7.0 never ejects itself.
  return record;
}

// The binding does not compile if it lacks a member.
cluster_context with_watched_store(cluster_context context, store_watch& watch) {
  auto& [settings, peers, services, store, log, random, now, clock, protocol, interval, counters,
         system_clock_offset, store_generation, generation_seen, keys_due, sent_slots,
         served_slots] = context;
  if (!sent_slots) sent_slots = std::make_shared<call_slots>(settings);
  if (!served_slots) served_slots = std::make_shared<call_slots>(settings);
  return {.settings = std::move(settings),
          .peers = peers,
          .services = services,
          .store = watch,
          .log = std::move(log),
          .random = random,
          .now = now,
          .clock = std::move(clock),
          .protocol = protocol,
          .interval = interval,
          .counters = counters,
          .system_clock_offset = system_clock_offset,
          .store_generation = store_generation,
          .generation_seen = generation_seen,
          .keys_due = keys_due,
          .sent_slots = std::move(sent_slots),
          .served_slots = std::move(served_slots)};
}

wire::Frame quarantine_frame(const wire::Quarantine::Entry& entry) {
  wire::Frame frame;
  *frame.mutable_quarantine() = entry;
  return frame;
}

member_state state_of(const member& node) {
  if (node.is_gone()) return node.has_left() ? member_state::left : member_state::down;
  if (node.is_suspect) return member_state::suspect;
  return node.is_up() ? member_state::up : member_state::joining;
}

}  // namespace

cluster_state::cluster_state(cluster_context context, const node_identity& identity,
                             std::shared_ptr<send_order> order)
    : unwatched_store_(context.store),
      store_(context.store, &context_, &members_),
      context_(with_watched_store(std::move(context), store_)),
      members_(context_, first_record(context_, identity),
               std::bind_front(&cluster_state::send, this)),
      links_(context_, members_.table(), *this),
      directory_(members_),
      outgoing_(context_, members_, directory_, outliers_,
                std::bind_front(&cluster_state::send, this)),
      sends_({context_, members_, directory_, outgoing_}, std::move(order)),
      incoming_(
          {.context = context_, .members = members_, .directory = directory_, .calls = outgoing_},
          std::bind_front(&cluster_state::send, this)),
      next_tick_(context_.now) {
  incoming_.on_watch_order = [this](const wire::Call& call) {
    return call.order().kind() == wire::Order::CHECK_LIVES ? lives_.check(call)
                                                           : watches_.adopt(call.order());
  };
  store_.on_new_generation = [this] { incoming_.forget_stored_keys(); };
  store_.on_identified = [this](const store_response& response, time_point start) {
    if (response.last_mark_ms) clocks_.observe_past(*response.last_mark_ms, context_.now);
    if (response.time_ms) observe_database_clock(*response.time_ms, start, context_.now);
  };
  if (context_.settings.join.empty()) members_.form_new_cluster();
}

void cluster_state::recall(const remembered_members& remembered) {
  // A member that looks for this node dials within its longest pause, at a tick, and then shakes hands.
  const duration time_to_dial = (dial_schedule::max_pause_intervals + 2) * context_.interval;
  links_.schedule().former().recall(remembered, context_.now + time_to_dial);
  review_former_members();
}

void cluster_state::review_former_members() {
  members_.set_unsure(!links_.schedule().former().is_settled(context_.now));
}

// A member that is down serves no key before it has found a majority again.
remembered_members cluster_state::members_to_remember() {
  remembered_members out{.addresses = links_.schedule().former().awaited(),
                         .is_complete = !members_.is_unsure()};
  for (const auto& [name, node] : members_.table().all()) {
    if (!node.is_self && !node.is_gone()) out.addresses[name] = node.record.address();
  }
  return out;
}

error cluster_state::remove(const std::string& name) {
  if (members_.table().find(name) != nullptr || !links_.schedule().former().forget(name))
    return members_.remove(name);
  review_former_members();
  return {};
}

// Without keys, a node need not wait for long.
serving_ability cluster_state::ability(serving_ability previous) {
  const former_members& former = links_.schedule().former();
  if (!former.awaited().empty() && (context_.now < former.last_dial() ||
                                    std::ranges::any_of(members_.self().record.offers(), is_keyed)))
    return serving_ability::awaiting_members;
  return readiness_.evaluate(previous);
}

void cluster_state::observe_database_clock(std::int64_t time_ms, time_point before,
                                           time_point after) {
  clocks_.observe_database(time_ms, before, after);
  review_clock();
}

void cluster_state::observe_peer_clock(const wire::Member& peer, const wire::Clock& clock) {
  clocks_.observe_peer(peer.name(), clock, is_older(peer, members_.self().record), context_.now);
  context_.clock.learn(clock.scale(), offset_at(clock.time_ms(), context_.now));
}

void cluster_state::review_clock() {
  if (const auto offset = context_.services.system_clock_offset())
    clocks_.observe_system(context_.system_clock_offset = *offset);
  const duration before = context_.clock.offset();
  if (!clocks_.apply_to(context_.clock)) return;
  incoming_.apply_clock();
  const duration step = context_.clock.offset() - before;
  if (step == duration{0}) return;
  context_.log.info("clock_corrected",
                    {{"seconds", fixed_number(in_milliseconds(step) / 1000, 1)}});
}

void cluster_state::link_up(const wire::Hello& hello) {
  const wire::Member& peer = hello.member();
  const wire::Clock& clock = hello.clock();
  observe_peer_clock(peer, clock);
  // A node with a wrong clock must know that before it gets keys.
  if (abs(offset_at(clock.time_ms(), context_.now) - context_.clock.offset()) >
      wall_clock::tolerance)
    review_clock();
  last_drain_notice_ = context_.now;
  for (const auto& entry : context_.services.quarantined())
    links_.send(peer.name(), quarantine_frame(entry));
  links_.schedule().former().link_up(peer, context_.now);
  members_.link_up(peer);
  watches_.review();
}

void cluster_state::announce(const wire::Quarantine::Entry& entry) {
  for (const auto& [name, node] : members_.table().all()) {
    if (node.link) links_.send(name, quarantine_frame(entry));
  }
}

void cluster_state::link_down(const std::string& name) {
  clocks_.forget_peer(name);
  members_.link_down(name);
  outgoing_.link_down(name);
  served_.link_down(name);
}

error cluster_state::send(const std::string& name, const wire::Frame& frame) {
  if (name != members_.self().name()) return links_.send(name, frame);
  own_frames_.push_back(frame);
  return {};
}

void cluster_state::receive(const std::string& name, wire::Frame&& frame) {
  apply_records();
  switch (frame.content_case()) {
    case wire::Frame::kHeartbeat:
      if (const member* peer = members_.table().find(name);
          peer != nullptr && frame.heartbeat().has_clock())
        observe_peer_clock(peer->record, frame.heartbeat().clock());
      outgoing_.choice().receive_loads(name, frame.heartbeat());
      return members_.receive(name, std::move(*frame.mutable_heartbeat()));
    case wire::Frame::kCall: return served_.serve(name, std::move(*frame.mutable_call()));
    case wire::Frame::kReply: return outgoing_.receive(name, std::move(*frame.mutable_reply()));
    case wire::Frame::kCancel: return served_.cancel(name, frame.cancel().id());
    case wire::Frame::kChunk: return outgoing_.receive(name, std::move(*frame.mutable_chunk()));
    case wire::Frame::kChunkTaken: return served_.confirm_chunk(name, frame.chunk_taken().id());
    case wire::Frame::kEnds:
      for (const wire::Life& ended : frame.ends().lives()) lives_.remember(ended);
      return watches_.receive(frame.ends());
    case wire::Frame::kAbsenceQuery: return incoming_.receive(name, frame.absence_query());
    case wire::Frame::kAbsenceReport: return incoming_.receive(name, frame.absence_report());
    case wire::Frame::kView: return receive(name, frame.view());
    case wire::Frame::
        kQuarantine:  // It thus reaches a member before this node's retry of the request.
      if (context_.services.quarantine(frame.quarantine())) announce(frame.quarantine());
      return;
    default: return context_.count(event::unknown_frame);
  }
}

void cluster_state::receive(const std::string& name, const wire::View& view) {
  members_.receive(view);
  for (const auto& record : view.members()) {
    if (record.name() != name) continue;
    if (record.state() == wire::Member::DOWN) members_.release_promise(name);
    // Only the member's own word ends the link, because its last replies come before that.
    if (record.state() == wire::Member::LEFT) links_.disconnect(name);
  }
  if (!view.complete()) return;
  if (members_.is_unsure() && links_.schedule().former().receive_view(name))
    members_.rejoin_through(name);
  review_former_members();
  links_.connect();
}

void cluster_state::apply_records() {
  const auto version = members_.table().version();
  if (std::exchange(applied_version_, version) == version) return;
  incoming_.apply_placement();
  watches_.review();
}

void cluster_state::finish_run() {
  if (context_.now >= next_tick_) tick();
  apply_records();
  if (context_.now >= context_.keys_due) incoming_.wake();
  if (context_.now >= watches_.next_due()) watches_.wake();
  served_.send_waiting_replies();
  const auto& self = members_.self();
  if (self.record.leaving() && !self.has_left() &&
      ((is_drained() && outgoing_.size() == 0 && sends_.empty()) ||
       context_.now >= leave_deadline_)) {
    members_.update_self([](wire::Member& record) { record.set_state(wire::Member::LEFT); });
  }
  outgoing_.wake();
  do {
    for (; !own_frames_.empty(); own_frames_.pop_front()) {
      receive(std::string(members_.self().name()), std::move(own_frames_.front()));
    }
  } while (sends_.advance());
}

void cluster_state::tick() {
  const auto lateness = context_.now - next_tick_;
  const auto stall = lateness > 2 * context_.interval ? lateness : duration{0};
  if (stall > duration{0}) {
    context_.count(event::stalled);
    context_.log.warn("node_stalled", {{"milliseconds", fixed_number(in_milliseconds(stall), 0)}});
  }
  // Nodes that start together first give the seeds of an existing cluster time to respond.
  const bool has_waited =
      context_.now - members_.self().since > membership::intervals_to_connect * context_.interval;
  const auto& seeds = links_.schedule();
  if (seeds.is_own_only_seed() || (has_waited && seeds.reaches_most_seeds()))
    members_.form_new_cluster();
  review_clock();
  review_former_members();
  members_.tick(stall);
  arbiter_.tick();
  store_.tick(stall);
  incoming_.tick();
  served_.tick();
  sends_.tick();
  watches_.tick();
  links_.tick(stall);
  links_.connect();
  outgoing_.avoid_suspects();
  outliers_.review_members();
  outgoing_.choice().review_members();
  outgoing_.invalidations().tick();
  next_tick_ = context_.now + context_.interval / 2;
}

void cluster_state::set_draining(bool is_draining) {
  const auto& record = members_.self().record;
  if (record.draining() != is_draining && !record.leaving()) announce_drain(is_draining, false);
}

void cluster_state::leave(time_point deadline) {
  leave_deadline_ = std::min(deadline, leave_deadline_);
  if (!members_.self().record.leaving()) announce_drain(true, true);
}

void cluster_state::announce_drain(bool is_draining, bool is_leaving) {
  last_drain_notice_ = context_.now;
  members_.update_self([&](wire::Member& record) {
    record.set_draining(is_draining);
    record.set_leaving(is_leaving);
    record.set_drain_changes(record.drain_changes() + 1);
  });
  context_.log.info(is_leaving ? "leaving" : is_draining ? "draining" : "resumed");
  incoming_.tick();
}

bool cluster_state::is_drained() const {
  // Calls may be on their way from members that have not heard of the drain yet.
  const bool others_know =
      links_.connections() == 0 || context_.now - last_drain_notice_ >= context_.interval / 2;
  const local_actors* const actors = context_.services.actors();
  return members_.self().record.draining() && others_know && links_.is_quiet() &&
         (actors == nullptr || !actors->serves_streams()) && incoming_.size() == 0 &&
         served_.is_idle() && incoming_.has_handed_over() && watches_.has_handed_over();
}

cluster_view cluster_state::view() {
  const auto& self = members_.self();
  cluster_view out{.self = self.name(),
                   .address = self.record.address(),
                   .state = state_of(self),
                   .partitioned = members_.is_partitioned(),
                   .draining = self.record.draining(),
                   .drained = is_drained(),
                   .problem = members_.check_writing().text,
                   .connections = links_.connections(),
                   .open_calls = outgoing_.size() + incoming_.size(),
                   .keys = incoming_.keys()};
  for (const auto& [name, node] : members_.table().all()) {
    const auto& record = node.record;
    const auto traffic = links_.traffic(name);
    cluster_member shown{.name = name,
                         .state = state_of(node),
                         .address = record.address(),
                         .version = record.version(),
                         .incarnation = record.incarnation(),
                         .capacity = record.capacity(),
                         .load = node.link ? node.link->heartbeat.load() : 0,
                         .draining = record.draining() && !node.is_gone(),
                         .linked = node.link.has_value(),
                         .sent_bytes = traffic.sent_bytes,
                         .received_bytes = traffic.received_bytes,
                         .backlog_bytes = traffic.backlog_bytes};
    if (node.is_self) shown.load = context_.services.load();
    for (const auto& offer : record.offers()) {
      if (!offer.standby() && !node.is_gone()) shown.services.push_back(offer.service());
    }
    out.members.push_back(std::move(shown));
  }
  for (const auto& [name, address] : links_.schedule().former().awaited()) {
    if (members_.table().find(name) != nullptr) continue;
    out.members.insert(std::ranges::lower_bound(out.members, name, {}, &cluster_member::name),
                       {.name = name, .state = member_state::suspect, .address = address});
  }
  return out;
}

}  // namespace cluster
}  // namespace troupe

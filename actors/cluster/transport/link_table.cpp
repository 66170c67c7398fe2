#include "actors/cluster/transport/link_table.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <vector>

namespace troupe::cluster {
namespace {

constexpr resilience::token_rate rejection_log_rate{
    .tokens = 1, .period = std::chrono::seconds(5), .burst = 10};

wire::Frame make_rejection(const std::string& reason) {
  wire::Frame frame;
  frame.mutable_rejection()->set_reason(reason);
  return frame;
}

}  // namespace

link_table::link_table(cluster_context& context, member_table& members, link_listener& listener)
    : context_(context), members_(members), listener_(listener), schedule_(context, members) {}

link_table::connection* link_table::find(connection_id id) {
  const auto found = connections_.find(id);
  return found == connections_.end() ? nullptr : &found->second;
}

void link_table::connect() {
  for (auto& address : schedule_.take_due()) {
    const auto id = context_.peers.connect(address);
    connections_[id] = {
        .id = id, .is_outgoing = true, .address = std::move(address), .opened = context_.now};
  }
}

void link_table::accepted(connection_id id, std::string address) {
  if (unidentified_.size() >= max_unidentified) {
    reject(*unidentified_.begin(),
           {rejection::limit, "too many connections wait for their handshake"});
  }
  unidentified_.insert(id);
  auto& added = connections_[id] = {
      .id = id, .state = phase::accepted, .address = std::move(address), .opened = context_.now};
  write(added, make_hello(context_, members_.self()));
}

void link_table::received(connection_id id, wire::Frame&& frame) {
  connection* const found = find(id);
  if (found == nullptr) return;
  connection& source = *found;
  if (frame.has_rejection()) {
    return reject(source.id, {rejection::by_peer, frame.rejection().reason().substr(0, 1000)});
  }
  if (source.state == phase::linked) {
    return listener_.receive(std::string(source.hello.member().name()), std::move(frame));
  }
  const bool is_expected =
      source.state == phase::awaiting_welcome ? frame.has_welcome() : frame.has_hello();
  if (!is_expected)
    return reject(source.id, {rejection::malformed, "it sent a frame before its handshake"});
  if (frame.has_welcome()) return establish(source);
  source.hello = std::move(*frame.mutable_hello());
  handle_hello(source);
}

void link_table::handle_hello(connection& source) {
  const auto& peer = source.hello.member();
  const auto& self = members_.self();
  if (peer.node_id() == self.record.node_id()) {
    context_.count(event::own_seed);
    context_.log.info("address_is_this_node", {{"address", source.address}});
    schedule_.identified(source.address, self.name());
    schedule_.former().note_absence(source.address);
    return end(source.id, {});
  }
  if (const auto reason = check_hello(source.hello, source.id, context_, members_))
    return reject(source.id, *reason);
  if (self.has_left() || peer.state() == wire::Member::LEFT) return end(source.id, {});
  schedule_.identified(source.address, peer.name());
  if (const auto found = by_name_.find(peer.name()); found != by_name_.end()) {
    // If two nodes connect to each other at the same time, both keep the connection of the one with the
    // higher id. Otherwise a peer connects only because it has lost the link.
    const auto& earlier = *found->second;
    const bool keeps_earlier =
        earlier.is_outgoing && peer.node_id() < self.record.node_id() &&
        context_.now - earlier.opened < handshake_intervals * context_.interval;
    const bool is_same_node = earlier.hello.member().node_id() == peer.node_id();
    if (is_same_node && (source.is_outgoing || keeps_earlier)) return end(source.id, {});
    end(earlier.id, earlier.state == phase::linked ? "the member has connected again" : "");
  }
  by_name_[peer.name()] = &source;
  source.state = phase::awaiting_welcome;
  if (source.is_outgoing) return write(source, make_hello(context_, self));
  wire::Frame welcome;
  welcome.mutable_welcome();
  write(source, welcome);
  establish(source);
}

void link_table::establish(connection& link) {
  link.state = phase::linked;
  link.last_input = context_.now;
  context_.peers.establish(link.id, link.hello);
  unidentified_.erase(link.id);
  if (link.is_outgoing) schedule_.ended(link.address);
  compare_clocks(link.hello, context_);
  listener_.link_up(link.hello);
}

std::optional<connection_id> link_table::link_to(const std::string& name) const {
  const auto found = by_name_.find(name);
  if (found == by_name_.end() || found->second->state != phase::linked) return std::nullopt;
  return found->second->id;
}

error link_table::send(const std::string& name, const wire::Frame& frame) {
  const std::optional<connection_id> id = link_to(name);
  if (!id) return {errc::unavailable, concat({"there is no link to ", name})};
  return context_.peers.send(*id, frame);
}

// It is a small frame of the handshake or a rejection, so only the end of the connection can stop it.
void link_table::write(const connection& target, const wire::Frame& frame) {
  static_cast<void>(context_.peers.send(target.id, frame));
}

void link_table::reject(connection_id id, const objection& reason) {
  auto* target = find(id);
  if (target == nullptr) return;
  const auto index = static_cast<std::size_t>(reason.kind);
  ++context_.counters.rejections[index];
  auto& limit =
      log_limits_.try_emplace(reason.kind, rejection_log_rate, context_.now).first->second;
  limit.refill(context_.now);
  if (limit.try_take(1)) {
    context_.log.warn(
        "connection_rejected",
        {{"address", target->address}, {"kind", rejection_names[index]}, {"reason", reason.text}});
  }
  if (target->is_outgoing &&
      (reason.kind == rejection::wrong_cluster || reason.kind == rejection::malformed))
    schedule_.former().note_absence(target->address);
  if (reason.kind != rejection::by_peer) write(*target, make_rejection(reason.text));
  end(id, {});
}

void link_table::disconnect(const std::string& name) {
  if (const auto found = by_name_.find(name); found != by_name_.end()) end(found->second->id, {});
}

void link_table::end(connection_id id, const std::string& reason) {
  context_.peers.close(id);
  closed(id, reason);
}

void link_table::refused(connection_id id) {
  if (const connection* const dialed = find(id);
      dialed != nullptr && dialed->state == phase::dialed)
    schedule_.former().note_absence(dialed->address);
}

// Without a reason, the end is expected or was logged already.
void link_table::closed(connection_id id, const std::string& reason) {
  const auto removed = connections_.extract(id);
  if (!removed) return;
  const auto& ended = removed.mapped();
  const auto& name = ended.hello.member().name();
  unidentified_.erase(id);
  if (ended.state >= phase::awaiting_welcome) by_name_.erase(name);
  const bool is_failure = !reason.empty() && !members_.self().has_left();
  if (ended.state == phase::linked) {
    if (is_failure) {
      context_.count(event::link_lost);
      context_.log.warn("link_lost", {{"member", name}, {"reason", reason}});
    }
    listener_.link_down(name);
  } else if (ended.is_outgoing) {
    if (is_failure) context_.count(event::connect_failed);
    if (schedule_.ended(ended.address) && is_failure) {
      context_.log.warn("connect_failed", {{"address", ended.address}, {"reason", reason}});
    }
  }
}

void link_table::tick(duration stall) {
  std::vector<std::pair<connection_id, phase>> expired;
  for (auto& [id, open] : connections_) {
    if (open.state == phase::linked)
      open.last_input = std::max(open.last_input, context_.peers.traffic(id).last_input);
    open.last_input = std::min(context_.now, open.last_input + stall);
    // The side that has dialed gives up first.
    const int intervals = open.state == phase::linked
                              ? idle_intervals
                              : handshake_intervals - (open.is_outgoing ? 2 : 0);
    if (context_.now - open.last_input >= intervals * context_.interval)
      expired.emplace_back(id, open.state);
  }
  for (const auto& [id, state] : expired) {
    if (state == phase::accepted) {
      reject(id, {rejection::handshake_timeout,
                  "it sent no handshake in time; do both sides use TLS, or neither?"});
    } else if (state == phase::linked) {
      end(id, "nothing has arrived for too long");
    } else {
      // Without these bytes, a peer that waits for TLS would never learn of a node without it.
      write(*find(id), make_rejection("it has not completed the handshake in time"));
      end(id,
          "no handshake in time; is it the cluster port, and do both sides use TLS, or neither?");
    }
  }
}

bool link_table::is_quiet() const {
  return std::ranges::all_of(by_name_, [this](const auto& named) {
    return named.second->state == phase::linked &&
           !context_.peers.traffic(named.second->id).has_unsent_pieces;
  });
}

link_traffic link_table::traffic(const std::string& name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? link_traffic() : context_.peers.traffic(found->second->id);
}

}  // namespace troupe::cluster

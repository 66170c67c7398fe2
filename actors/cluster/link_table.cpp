#include "actors/cluster/link_table.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <vector>

namespace troupe::cluster {
namespace {

constexpr std::size_t max_hello_bytes = max_record_bytes + 1024;
constexpr std::size_t max_backlog_messages = 4;  // of the largest size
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

void link_table::received(connection_id id, std::string_view bytes) {
  auto* source = find(id);
  if (source == nullptr) return;
  source->traffic.received_bytes += bytes.size();
  source->stream.set_time(context_.now);
  source->stream.receive(bytes);
  // Each frame may end the connection.
  for (; source != nullptr; source = find(id)) {
    const bool is_linked = source->state == phase::linked;
    if (is_linked) source->last_input = context_.now;
    const auto message =
        source->stream.next(is_linked ? context_.settings.message_limit_bytes : max_hello_bytes);
    if (!message) {
      const auto& problem = message.error();
      return reject(id,
                    {problem.code == errc::too_large ? rejection::too_large : rejection::malformed,
                     problem.text});
    }
    if (!*message) return flush(*source);
    wire::Frame frame;
    if (!frame.ParseFromString(**message))
      return reject(id, {rejection::malformed, "it sent a frame that is no Protobuf"});
    handle(*source, std::move(frame));
  }
}

void link_table::handle(connection& source, wire::Frame&& frame) {
  source.clock.receive(frame, context_.now);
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
  unidentified_.erase(link.id);
  if (link.is_outgoing) schedule_.ended(link.address);
  compare_clocks(link.hello, context_);
  listener_.link_up(link.hello);
}

error link_table::send(const std::string& name, const wire::Frame& frame) {
  const auto found = by_name_.find(name);
  if (found == by_name_.end() || found->second->state != phase::linked) {
    return {errc::unavailable, concat({"there is no link to ", name})};
  }
  auto& link = *found->second;
  const std::size_t limit =
      std::min(context_.settings.message_limit_bytes, link.hello.message_limit_bytes());
  const auto size = frame.ByteSizeLong();
  if (size > limit) {
    return {errc::too_large,
            concat({"the message for ", name, " has ", std::to_string(size),
                    " bytes, and cluster.message_limit_bytes allows ", std::to_string(limit)})};
  }
  const bool may_wait = size > frame_stream::piece_bytes ||
                        (frame.has_call() && link.stream.small_backlog_bytes() > limit);
  if (may_wait && link.stream.backlog_bytes() > max_backlog_messages * limit)
    return {errc::overloaded, concat({"too much waits for the link to ", name})};
  link.stream.set_time(context_.now);
  if (frame.has_heartbeat()) {
    write(link, link.clock.stamp_heartbeat(frame, context_.now));
  } else {
    std::string bytes(size, '\0');
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): Protobuf takes unsigned bytes
    frame.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(bytes.data()));
    link.stream.send(std::move(bytes), frame.has_chunk() || frame.reply().follows_chunks());
    flush(link);
  }
  return {};
}

void link_table::write(connection& target, const wire::Frame& frame) {
  target.stream.set_time(context_.now);
  target.stream.send(frame.SerializeAsString());
  flush(target);
}

void link_table::flush(connection& target) {
  const auto bytes = target.stream.take_output();
  target.traffic.sent_bytes += bytes.size();
  if (!bytes.empty()) context_.peers.send(target.id, bytes);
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
  return std::ranges::all_of(by_name_, [](const auto& named) {
    return named.second->state == phase::linked && !named.second->stream.has_unsent_pieces();
  });
}

link_traffic link_table::traffic(const std::string& name) const {
  const auto found = by_name_.find(name);
  if (found == by_name_.end()) return {};
  auto out = found->second->traffic;
  out.backlog_bytes = found->second->stream.backlog_bytes();
  return out;
}

}  // namespace troupe::cluster

#include "actors/cluster/transport/handshake.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <cmath>

#include "actors/cluster/transport/link_stream.hpp"

namespace troupe::cluster {

wire::Frame make_hello(const cluster_context& context, const member& self) {
  wire::Frame frame;
  auto& hello = *frame.mutable_hello();
  hello.set_min_protocol(context.protocol.min);
  hello.set_max_protocol(context.protocol.max);
  hello.set_cluster(context.settings.name);
  *hello.mutable_member() = self.record;
  *hello.mutable_clock() = context.clock_to_wire();
  hello.set_monotonic_ns(context.now.time_since_epoch().count());
  hello.set_message_limit_bytes(context.settings.message_limit_bytes + max_envelope_bytes);
  return frame;
}

std::optional<objection> check_hello(const wire::Hello& hello, connection_id connection,
                                     const cluster_context& context, member_table& members) {
  using std::to_string;
  const auto& own_name = members.self().name();
  if (hello.min_protocol() > context.protocol.max || hello.max_protocol() < context.protocol.min) {
    return objection{
        rejection::version,
        concat({own_name, " speaks the protocol versions ", to_string(context.protocol.min), " to ",
                to_string(context.protocol.max), " and its peer ", to_string(hello.min_protocol()),
                " to ", to_string(hello.max_protocol()), "; upgrade one release at a time"})};
  }
  if (!is_valid(hello.member()))
    return objection{rejection::malformed, "the handshake names no valid member"};
  const auto& name = hello.member().name();
  if (!context.peers.may_use_name(connection, name)) {
    return objection{rejection::wrong_name, concat({"the certificate of the node ", name,
                                                    " was issued for another name"})};
  }
  if (hello.cluster() != context.settings.name) {
    return objection{rejection::wrong_cluster,
                     concat({name, " has another cluster.name than ", own_name})};
  }
  // All releases up to 0.7.0 offer protocol 1, so only the clock tells them apart.
  if (!hello.has_clock()) {
    return objection{
        rejection::version,
        concat({name, " runs a release of Troupe before 0.7.0, which cannot be in a cluster with ",
                own_name, "; upgrade all nodes to 0.7.0 first, or stop them all and then upgrade"})};
  }
  const auto* known = members.find(name);
  if (known != nullptr && known->is_reachable() &&
      known->record.node_id() != hello.member().node_id()) {
    return objection{
        rejection::duplicate_name,
        concat({"the nodes at ", known->record.address(), " and ", hello.member().address(),
                " are both named ", name, "; give the new one another node.name"})};
  }
  if (known == nullptr && members.size() >= context.settings.max_members) {
    return objection{rejection::limit,
                     concat({own_name, " knows as many members as cluster.max_members allows"})};
  }
  return std::nullopt;
}

void compare_clocks(const wire::Hello& hello, cluster_context& context) {
  const std::int64_t peer_ms = hello.clock().system_ms();
  const double seconds =
      (static_cast<double>(peer_ms) - static_cast<double>(context.clock_to_wire().system_ms())) /
      1000;
  if (std::abs(seconds) <= 30) return;
  context.count(event::clock_skew);
  context.log.warn("clock_skew", {{"member", hello.member().name()},
                                  {"ahead_seconds", fixed_number(seconds, 0)}});
}

}  // namespace troupe::cluster

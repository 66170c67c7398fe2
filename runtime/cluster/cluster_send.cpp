#include "runtime/cluster/cluster_send.hpp"

#include "runtime/cluster/hop_spans.hpp"

namespace troupe::cluster {

error start_send(const std::shared_ptr<const cluster_hub>& hub, wire::Call call,
                 const detail::outgoing_request& request, detail::send_mode mode) {
  if (call.key().size() > incoming_calls::max_key_bytes)
    return {errc::too_large, "a key has at most 512 bytes"};
  const std::size_t bytes = call.payload().size();
  if (bytes > hub->settings.message_limit_bytes)
    return {errc::too_large, "the message is larger than cluster.message_limit_bytes"};
  const std::uint64_t receiver = open_messages::receiver_hash(call.service(), call.key());
  if (error problem = hub->messages.add_send(receiver, bytes, mode)) return problem;
  call.set_one_way(true);
  call.set_needs_state(mode == detail::send_mode::if_alive);
  call.set_remaining_ns((request.deadline - request.sent).count());
  const auto spans = hop_spans::start(hub->traces, request.trace, call);
  // The attributes may hold what forwards a cancellation.
  auto done = [hub, spans, receiver, bytes, service = call.service(),
               attributes = request.attributes](const wire::Reply& reply) {
    hub->messages.remove_send(receiver, bytes);
    const error problem = error_in(reply);
    if (spans) spans->finish(problem.code);
    if (problem) hub->losses_of(service)->count(problem);
  };
  hub->call({.call = std::move(call),
             .deadline = request.deadline,
             .done = std::move(done),
             .cancel = detail::or_defaults(request.attributes).cancel,
             .observer = spans});
  return {};
}

}  // namespace troupe::cluster

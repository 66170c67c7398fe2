#include "runtime/cluster/calls/cluster_send.hpp"

#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

/// Its token is stopped on the cluster's actor, after that of the sender was stopped on any thread.
struct cancellable_kind {
  cancellable_kind(std::weak_ptr<const cluster_hub> hub, wire::Call call,
                   detail::shared_attributes its_attributes)
      : attributes(std::move(its_attributes)),
        kind(std::move(call), on_actor.get_token()),
        forwarder(attributes->cancel, [source = on_actor, hub = std::move(hub)] {
          if (const std::shared_ptr<const cluster_hub> alive = hub.lock())
            alive->post({[source](cluster_state&) { std::stop_source(source).request_stop(); }});
        }) {
    if (attributes->cancel.stop_requested()) on_actor.request_stop();
  }

  detail::shared_attributes attributes;
  std::stop_source on_actor;
  send_kind kind;
  std::stop_callback<std::function<void()>> forwarder;
};

}  // namespace

// The attributes may hold what forwards a cancellation, so they do not end on the thread of the links.
std::shared_ptr<const send_kind> make_send_kind(const std::shared_ptr<const cluster_hub>& hub,
                                                wire::Call call,
                                                const detail::shared_attributes& attributes) {
  if (!attributes || !attributes->cancel.stop_possible())
    return std::make_shared<const send_kind>(std::move(call));
  auto owner = std::make_shared<cancellable_kind>(hub, std::move(call), attributes);
  const send_kind* const kind = &owner->kind;
  return {kind, [owner = std::move(owner)](const send_kind* /*ended*/) mutable {
            detail::run_off_links([last = std::move(owner)] {});
          }};
}

error check_message_size(const cluster_hub& hub, std::size_t payload_bytes) {
  const std::size_t limit = hub.settings().message_limit_bytes;
  if (payload_bytes <= limit) return {};
  return on_the_way({errc::too_large, concat({"the message has ", std::to_string(payload_bytes),
                                              " bytes, and cluster.message_limit_bytes allows ",
                                              std::to_string(limit)})});
}

error start_send(const cluster_hub& hub, std::shared_ptr<const send_kind> kind,
                 const std::string& key, std::string payload, log_context ids,
                 detail::send_mode mode) {
  if (key.size() > incoming_calls::max_key_bytes)
    return {errc::too_large, "a key has at most 512 bytes"};
  if (error problem = check_message_size(hub, payload.size())) return problem;
  detail::service_host& host = *hub.host();
  const auto permit = ids.request ? host.enter_nested() : host.enter();
  if (!permit) return permit.error();
  host.assign_ids(ids.request, ids.trace);
  queued_send send{std::move(payload), ids.request.value, ids.trace.high, ids.trace.low};
  send.observer = hop_spans::start(hub.traces(), ids.trace, kind->call.service(), send);
  return hub.order()->add(std::move(kind), key, std::move(send), mode);
}

}  // namespace troupe::cluster

#include "runtime/cluster/calls/link_server.hpp"

#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {

// Null if the call needs the actor.
std::shared_ptr<const local_service> link_server::receiver_of(const wire::Call& call,
                                                              link_work& work) const {
  if (!is_message(call) || call.has_batch() || call.extra_attempt() || call.reads_stream() ||
      call.remaining_ns() <= 0 || !call.identity().outbox().empty() ||
      call.key().size() > incoming_calls::max_key_bytes || link_.is_full())
    return nullptr;
  const route_table& routes = work.routes();
  const std::shared_ptr<const local_service>& service = work.offered_service(call.service());
  return service && call.target() == routes.self && service->takes_from_link(call) ? service
                                                                                   : nullptr;
}

bool link_server::serve(wire::Frame& frame, link_work& work) {
  wire::Call& call = *frame.mutable_call();
  std::shared_ptr<const local_service> service = receiver_of(call, work);
  const call_slots::slot slot = call_slots::slot_of(call);
  if (!service || home_.served_slots->acquire(slot, call.priority())) return false;
  const time_point deadline = deadline_of(call, work.now);
  ++open_;
  const bool has_mailboxes = can_be_watched(service->offer);
  const bool reports_load = !has_mailboxes && call.key().empty();
  auto done = [this, served = served_call{.way = link_.shared_from_this(),
                                          .loaded = reports_load ? service : nullptr,
                                          .id = call.id(),
                                          .deadline = deadline,
                                          .slot = slot,
                                          .is_one_way = call.one_way(),
                                          .is_cancellable = call.cancellable()}](
                  wire::Reply&& reply) { respond(served, std::move(reply)); };
  std::stop_token cancel = call.cancellable() ? watch_cancellation(call.id()) : std::stop_token();
  recycled<wire::Call> owned(frame.unsafe_arena_release_call(), {work.frame_bytes});
  home_.served_calls.fetch_add(1, std::memory_order_relaxed);
  if (has_mailboxes) {
    call_mailbox(std::move(service), home_.served_slots,
                 {std::move(owned), deadline, std::move(cancel)}, std::move(done));
    return true;
  }
  // To decode the request is code of the program.
  work.add([service = std::move(service), kept = std::shared_ptr<wire::Call>(std::move(owned)),
            deadline, cancel = std::move(cancel), done = std::move(done)]() mutable {
    service->execute(std::move(*kept), deadline, {.cancel = std::move(cancel)}, std::move(done));
  });
  return true;
}

std::stop_token link_server::watch_cancellation(std::uint64_t id) {
  const std::lock_guard hold(lock_);
  return cancellable_[id].get_token();
}

bool link_server::cancel(std::uint64_t id) {
  std::unique_lock hold(lock_);
  auto found = cancellable_.extract(id);
  hold.unlock();
  if (found) found.mapped().request_stop();
  return !found.empty();
}

// The call keeps its slot until its reply is on the link, so that a node which drains waits for that.
void link_server::respond(const served_call& served, wire::Reply&& reply) {
  if (served.is_cancellable) {
    const std::lock_guard hold(lock_);
    cancellable_.erase(served.id);
  }
  const cluster_hub& hub = *home_.hub;
  reply.set_id(served.id);
  if (served.is_one_way) reply.clear_payload();
  if (served.loaded) hub.desired()->write_load(*served.loaded, *reply.mutable_load());
  const std::size_t bytes = reply.payload().size();
  const frame_stream::shared_body payload = take_large_payload(reply);
  const bool is_sent = !hub.has_posts() && !link_.send(reply, hub.now(), payload);
  link_.flush_soon(--open_ == 0, bytes);
  if (is_sent) return home_.served_slots->release(served.slot);
  if (payload) reply.set_payload(*payload);
  home_.post([served, kept = std::make_shared<wire::Reply>(std::move(reply))](link_set& links) {
    links.state().served().send_reply({served.way->peer(), served.id}, served.deadline,
                                      std::move(*kept));
    links.home()->served_slots->release(served.slot);
  });
}

}  // namespace troupe::cluster

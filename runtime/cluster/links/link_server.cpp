#include "runtime/cluster/links/link_server.hpp"

#include "runtime/cluster/actors/arrived_call.hpp"
#include "runtime/cluster/actors/send_run.hpp"
#include "runtime/cluster/links/link_set.hpp"

namespace troupe::cluster {

// Null if the call needs the actor.
std::shared_ptr<const local_service> link_server::receiver_of(const wire::Call& call,
                                                              link_work& work) const {
  if (!is_message(call) || call.extra_attempt() || call.reads_stream() ||
      call.remaining_ns() <= 0 || !call.identity().outbox().empty() ||
      call.key().size() > incoming_calls::max_key_bytes || link_.is_full())
    return nullptr;
  const route_table& routes = work.routes();
  const std::shared_ptr<const local_service>& service = work.offered_service(call.service());
  if (!service || call.target() != routes.self) return nullptr;
  if (call.has_batch() && (call.batch().receiver() != routes.node_id || call.needs_state() ||
                           call.cancellable() || !incoming_sends::is_valid(call)))
    return nullptr;
  const wire::Offer& offer = service->offer;
  const std::string& signature = call.has_batch() ? call.batch().signature() : call.signature();
  const bool fits = offer.signature() == signature &&
                    (offer.kind() == wire::Offer::STATELESS || can_be_watched(offer)) &&
                    (!call.to_spawned() || offer.kind() == wire::Offer::SPAWNED);
  return fits ? service : nullptr;
}

bool link_server::serve(wire::Frame& frame, link_work& work) {
  wire::Call& call = *frame.mutable_call();
  std::shared_ptr<const local_service> service = receiver_of(call, work);
  const call_slots::slot slot = call_slots::slot_of(call);
  if (!service || home_.served_slots->acquire(slot, call.priority())) return false;
  const time_point deadline = deadline_of(call, work.now);
  const bool is_batch = call.has_batch();
  if (is_batch && !home_.batches->begin_new(call.batch(), deadline)) {
    home_.served_slots->release(slot);
    return false;
  }
  ++open_;
  const bool has_mailboxes = can_be_watched(service->offer);
  const bool reports_load = !has_mailboxes && !is_batch && call.key().empty();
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
  if (is_batch) {
    auto run = std::bind_front(&link_server::run_batch, this, std::move(service),
                               incoming_sends::series_of(std::move(call), deadline, work.now),
                               reply_callback(std::move(done)));
    has_mailboxes ? std::move(run)() : work.add(std::move(run));  // behind the earlier calls
    return true;
  }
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

void link_server::run_batch(std::shared_ptr<const local_service> service, const send_series& series,
                            reply_callback done) {
  auto finish = [this, rest = series, done = std::move(done)](
                    int succeeded, std::optional<wire::Reply> failure) mutable {
    rest.first = succeeded;
    if (const int tried = succeeded + (failure ? 1 : 0); tried > 0) {
      ++home_.served_calls;
      home_.further_served += static_cast<std::uint64_t>(tried - 1);
    }
    if (!failure && incoming_sends::has_next(rest, home_.hub->host->now())) {
      return home_.post([rest, done](link_set& links) {
        links.state().incoming().sends().take_over(rest, done);
      });
    }
    batch_ledger::answer outcome =
        home_.batches->finish(rest.sends->batch, succeeded, std::move(failure));
    if (outcome.done)
      home_.post([outcome](link_set&) mutable { outcome.done(std::move(outcome.reply)); });
    done(std::move(outcome.reply));
  };
  run_sends_of(std::move(service), series, std::move(finish));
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
  if (served.loaded) hub.desired.get()->write_load(*served.loaded, *reply.mutable_load());
  const bool is_sent = hub.posts->value() == 0 && !link_.send(reply, hub.host->now());
  link_.flush_soon(--open_ == 0, reply.payload().size());
  if (is_sent) return home_.served_slots->release(served.slot);
  home_.post([served, kept = std::make_shared<wire::Reply>(std::move(reply))](link_set& links) {
    links.state().served().send_reply({served.way->peer(), served.id}, served.deadline,
                                      std::move(*kept));
    links.home()->served_slots->release(served.slot);
  });
}

}  // namespace troupe::cluster

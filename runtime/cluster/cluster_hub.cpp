#include "runtime/cluster/cluster_hub.hpp"

#include <troupe/support/text.hpp>

#include "runtime/store/shared_state.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/dispatcher.hpp"

namespace troupe::cluster {
namespace {

/// Gives a call its reply even if the actor ends with it, or with the message that brings it.
class pending_reply {
 public:
  pending_reply(call_request&& started, std::shared_ptr<detail::open_request_count> open)
      : request(std::move(started)), done_(std::move(request.done)), open_(std::move(open)) {
    open_->add();
  }
  pending_reply(const pending_reply&) = delete;
  pending_reply& operator=(const pending_reply&) = delete;
  ~pending_reply() {
    if (done_)
      deliver(failure(
          on_the_way({errc::unavailable, "the links of this node were stopped or restarted"})));
  }

  void deliver(wire::Reply&& reply) {
    auto job = [done = std::exchange(done_, {}),
                reply = std::make_shared<wire::Reply>(std::move(reply)), open = open_]() mutable {
      std::exchange(done, {})(std::move(*reply));
      open->remove();
    };
    chunks_ ? chunks_->run(std::move(job)) : detail::run_off_links(std::move(job));
  }

  /// Takes the chunks off the actor, before the reply, and brings each `taken` back to it.
  void forward_chunks(const caf::actor_addr& actor) {
    chunks_ = std::make_shared<ordered_jobs>();
    request.on_chunk = [actor, jobs = chunks_, read = std::move(request.on_chunk)](
                           std::string payload, std::function<void()> taken) {
      const cluster_task confirm{[taken = std::move(taken)](cluster_state&) { taken(); }};
      jobs->run([actor, read, confirm, payload = std::move(payload)]() mutable {
        read(std::move(payload), [actor, confirm] { post_to(actor, confirm); });
      });
    };
  }

  /// Returns a token that is stopped on the actor after `cancel` was stopped on any thread.
  [[nodiscard]] std::stop_token forward(const std::stop_token& cancel, caf::actor_addr actor) {
    const std::stop_source on_actor;
    on_cancel_.emplace(cancel, [on_actor, actor = std::move(actor)] {
      post_to(actor, {[on_actor](cluster_state&) { std::stop_source(on_actor).request_stop(); }});
    });
    return on_actor.get_token();
  }

  call_request request;  // until the actor takes it

 private:
  reply_callback done_;
  std::shared_ptr<ordered_jobs> chunks_;  // null without a reader
  std::shared_ptr<detail::open_request_count> open_;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

}  // namespace

void post_to(const caf::actor_addr& actor, cluster_task task) {
  if (const auto receiver = caf::actor_cast<caf::actor>(actor))
    caf::anon_send(receiver, std::move(task));
}

service_workers desired_state::workers_of(const std::string& name) const {
  service_workers all;
  // The client of the service also counts the requests of its later versions, so these come first.
  std::uint64_t in_versions = 0;
  const auto add = [&](const local_service& version, std::uint64_t counted_elsewhere) {
    if (!version.calls) return;
    const detail::dispatcher::worker_summary workers = version.calls->summarize_workers();
    const std::uint64_t open = version.client->open_requests();
    all.count = std::max(all.count, workers.count);
    all.capacity = std::max(all.capacity, version.calls->capacity());
    all.are_busy |= !workers.has_brisk_one &&
                    open >= counted_elsewhere + workers.suspended + std::max(workers.count, 1U);
    all.suspended += workers.suspended;
    in_versions += open;
  };
  const auto first = services.find(name);
  if (first == services.end()) return all;
  for (auto next = std::next(first); next != services.end() && next->first.starts_with(name);
       ++next) {
    if (next->first[name.size()] == '@') add(*next->second, 0);
  }
  add(*first->second, in_versions);
  return all;
}

cluster_hub::cluster_hub(const detail::tree_parts& parts,
                         std::shared_ptr<detail::service_host> node, durable_store node_store)
    : settings(parts.settings.cluster),
      host(std::move(node)),
      log(parts.log),
      store(std::move(node_store)) {
  store.implementation()->check_writing = [shared_view = view, is_stopping = is_stopping] {
    const auto current = shared_view->get();
    if (current->state == member_state::left && *is_stopping) return error{};
    return current->problem.empty() ? error{} : error{errc::unavailable, current->problem};
  };
}

bool cluster_hub::post(cluster_task task) const {
  const auto permit = host->enter_nested();
  const auto receiver = permit ? actor.get() : nullptr;
  if (receiver) caf::anon_send(receiver, std::move(task));
  return static_cast<bool>(receiver);
}

void cluster_hub::change_desired(const std::function<void(desired_state&)>& change) {
  desired.update(change);
  post({[](cluster_state&) {}});
}

void cluster_hub::offer(local_service service) {
  service.offer.set_streams(service.offer.kind() == wire::Offer::STATELESS);
  const auto added = std::make_shared<const local_service>(std::move(service));
  change_desired([&](desired_state& next) { next.services[added->offer.service()] = added; });
}

void cluster_hub::call(call_request&& request) const {
  // This bounds the actor's mailbox. Sends have a bound of their own.
  const bool has_reserve =
      call_slots::slot_of(request.call).is_awaited || request.call.priority() == wire::Call::URGENT;
  const std::uint64_t factor = has_reserve ? 1 + call_slots::awaited_calls_per_slot : 1;
  if (!request.call.one_way() &&
      open_calls->value() >= factor * settings.max_calls + messages.sends())
    return request.done(rejected(call_slots::full_error()));
  auto pending = std::make_shared<pending_reply>(std::move(request), open_calls);
  const auto permit = host->enter_nested();
  const auto receiver = permit ? actor.get() : nullptr;
  if (!receiver) return;
  std::stop_token& cancel = pending->request.cancel;
  if (cancel.stop_possible()) cancel = pending->forward(cancel, receiver.address());
  if (pending->request.on_chunk) pending->forward_chunks(receiver.address());
  caf::anon_send(receiver, cluster_task{[pending](cluster_state& state) {
                   pending->request.done = std::bind_front(&pending_reply::deliver, pending);
                   state.sends().start(std::move(pending->request));
                   pending->request.done =
                       nullptr;  // A call that is rejected at once leaves it here.
                 }});
}

std::shared_ptr<detail::lost_messages> cluster_hub::losses_of(const std::string& service) const {
  const auto wanted = desired.get();
  if (const local_service* local = wanted->find(service); local != nullptr && local->client)
    return local->client->losses();
  if (!losses.get()->contains(service)) {
    losses.update([&](auto& all) {
      all.emplace(service, std::make_shared<detail::lost_messages>(
                               host, concat({"services/", service}), log));
    });
  }
  return losses.get()->at(service);
}

bool cluster_hub::wait_for_view(time_point until,
                                const std::function<bool(const cluster_view&)>& condition) const {
  return view->wait_until(host->prepare_wait([&] { return condition(*view->get()); }, until),
                          condition);
}

}  // namespace troupe::cluster

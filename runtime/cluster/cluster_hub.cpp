#include "runtime/cluster/cluster_hub.hpp"

#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {
namespace {

/// Gives a call its reply even if the actor ends with it, or with the message that brings it.
class pending_reply {
 public:
  pending_reply(reply_callback done, std::shared_ptr<detail::open_request_count> open)
      : done_(std::move(done)), open_(std::move(open)) {
    open_->add();
  }
  pending_reply(const pending_reply&) = delete;
  pending_reply& operator=(const pending_reply&) = delete;
  ~pending_reply() {
    if (done_)
      deliver(failure({errc::unavailable, "the links of this node were stopped or restarted"}));
  }

  void deliver(wire::Reply reply) {
    std::exchange(done_, {})(std::move(reply));
    open_->remove();
  }

 private:
  reply_callback done_;
  std::shared_ptr<detail::open_request_count> open_;
};

}  // namespace

cluster_hub::cluster_hub(const detail::tree_parts& parts,
                         std::shared_ptr<detail::service_host> node, durable_store node_store)
    : settings(parts.settings.cluster),
      host(std::move(node)),
      log(parts.log),
      store(std::move(node_store)) {
  store.implementation()->check_writing = [shared_view = view] {
    const auto current = shared_view->get();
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
  const auto added = std::make_shared<const local_service>(std::move(service));
  change_desired([&](desired_state& next) { next.services[added->offer.service()] = added; });
}

void cluster_hub::call(call_request request) const {
  // This bounds the actor's mailbox.
  if (open_calls->value() >= settings.max_calls) {
    return request.done(failure(
        {errc::overloaded, "as many calls between nodes are open as may (cluster.max_calls)"}));
  }
  request.done = std::bind_front(&pending_reply::deliver, std::make_shared<pending_reply>(
                                                              std::move(request.done), open_calls));
  post({[request = std::move(request)](cluster_state& state) mutable {
    state.outgoing().start(std::move(request));
  }});
}

}  // namespace troupe::cluster

#include "runtime/cluster/cluster_hub.hpp"

#include <troupe/support/text.hpp>

#include "runtime/cluster/transport/link.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {
namespace {

/// Whether nothing but its route decides where its first attempt goes.
bool is_plain(const call_request& request) {
  return is_message(request.call) && request.hedge_after <= duration{0} && !request.on_chunk &&
         !request.cancels_if_local;
}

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

void desired_state::write_load(const local_service& service, wire::ServiceLoad& report) const {
  const service_workers workers = workers_of(service.offer.service());
  report.set_workers(workers.count);
  report.set_failing(service.is_resting());
  std::uint64_t calls = service.client->open_requests();
  if (is_keyed(service.offer)) calls -= std::min(calls, workers.suspended);
  report.set_calls(static_cast<std::uint32_t>(calls));
}

cluster_hub::cluster_hub(const detail::tree_parts& parts,
                         std::shared_ptr<detail::service_host> node, durable_store node_store,
                         hub_setup setup)
    : settings_(parts.settings.cluster),
      setup_(std::move(setup)),
      host_(std::move(node)),
      log_(parts.log),
      store_(std::move(node_store)) {
  store_.implementation()->check_writing = [shared_view = view_, is_stopping = is_stopping_] {
    const auto current = shared_view->get();
    if (current->state == member_state::left && *is_stopping) return error{};
    return current->problem.empty() ? error{} : error{errc::unavailable, current->problem};
  };
}

bool cluster_hub::post(cluster_task task) const {
  const auto permit = host_->enter_nested();
  const auto receiver = permit ? actor_.get() : nullptr;
  if (receiver) caf::anon_send(receiver, std::move(task));
  end_call_list();
  return static_cast<bool>(receiver);
}

void cluster_hub::change_desired(const std::function<void(desired_state&)>& change) {
  desired_.update(change);
  post({[](cluster_state&) {}});
}

// The view comes last, because others wait for it.
void cluster_hub::publish(cluster_view view, const wall_clock& clock, cluster_report report) {
  report_.set(std::move(report));
  clock_->set(clock);
  view_->set(std::move(view));
}

void cluster_hub::publish_problem(const std::string& problem) {
  view_->update([&](cluster_view& view) { view.problem = problem; });
}

void cluster_hub::publish_routes(std::shared_ptr<const route_table> routes) const {
  routes_.set(routes);
  order_->set_routes(std::move(routes));
}

void cluster_hub::offer(local_service service) {
  service.offer.set_streams(service.offer.kind() == wire::Offer::STATELESS);
  service.messages_of_members = messages_of_members_;
  // A spawned actor never reaches another member, so its messages must not wait for one.
  if (const auto names = service.codecs.request.message_names;
      names != nullptr && service.offer.kind() != wire::Offer::SPAWNED)
    service.offer.mutable_messages()->Assign(names().begin(), names().end());
  arrivals_.update([&](auto& all) {
    std::erase_if(all, [](const auto& named) { return named.second.expired(); });
    std::weak_ptr<ordered_jobs>& shared = all[service.offer.service()];
    if (auto former = shared.lock()) service.arrivals = std::move(former);
    shared = service.arrivals;
  });
  const auto added = std::make_shared<const local_service>(std::move(service));
  change_desired([&](desired_state& next) { next.services[added->offer.service()] = added; });
}

void cluster_hub::call(call_request&& request) const {
  call(recycled<call_request>(std::make_unique<call_request>(std::move(request)).release()));
}

bool cluster_hub::start_on_link(const std::shared_ptr<pending_call>& pending) const {
  using mark_kind = send_order::mark_kind;
  call_request& request = pending->request;
  wire::Call& call = request.call;
  if (request.runs_locally) return false;
  const auto table = routes();
  const service_routes* const found = table->find(call.service());
  const bool is_stored = found != nullptr && found->is_stored;
  if (found != nullptr && !is_stored && !found->has_one_receiver(call)) return false;
  if (found != nullptr && found->is_keyed && request.uses_routing_key && call.key().empty())
    call.set_key(call.routing_key());
  const route* const target =
      found != nullptr && is_plain(request) ? found->find(call, call.key()) : nullptr;
  if (target != nullptr && !order_->has_any(call.service(), call.key()) &&
      target->way->calls().start(pending, *target))
    return true;
  request.order_mark = order_->add_mark(call.service(), call.key(), call.target(),
                                        is_stored ? mark_kind::brief : mark_kind::lasting);
  return false;
}

void cluster_hub::call(recycled<call_request> owned) const {
  auto pending = std::make_shared<pending_call>(std::move(owned), open_calls_);
  const auto permit = host_->enter_nested();
  if (!permit || start_on_link(pending)) return;
  // This bounds the actor's mailbox. A link has taken a slot instead.
  call_request& request = pending->request;
  const bool has_reserve =
      call_slots::slot_of(request.call).is_awaited || request.call.priority() == wire::Call::URGENT;
  const std::uint64_t factor = has_reserve ? 1 + call_slots::awaited_calls_per_slot : 1;
  if (open_calls_->value() > factor * settings_.max_calls + (order_->sends() > 0 ? 1 : 0)) {
    request.order_mark.reset();
    return pending->complete(rejected(call_slots::full_error()));
  }
  give_to_actor(std::move(pending));
}

struct cluster_hub::call_list {
  caf::actor_addr actor;
  std::shared_ptr<void> counted;
  std::vector<std::shared_ptr<pending_call>> calls = {};
};

// The message leaves under the lock, or a caller's next task could pass a list that another thread has begun.
void cluster_hub::give_to_actor(std::shared_ptr<pending_call> pending) const {
  constexpr std::size_t max_calls_in_list = 64;  // so that heartbeats pass
  const caf::actor receiver = actor_.get();
  if (!receiver) return;
  std::shared_ptr<call_list> list;  // Its end may run callbacks, so it outlasts the lock.
  std::shared_ptr<call_list> former;
  const std::scoped_lock hold(calls_lock_);
  former = open_list_.lock();
  if (former && former->actor == receiver && former->calls.size() < max_calls_in_list)
    return former->calls.push_back(std::move(pending));
  open_list_ = list = std::make_shared<call_list>(receiver.address(), count_post());
  list->calls.push_back(std::move(pending));
  caf::anon_send(receiver, cluster_task{[self = shared_from_this(), list](cluster_state& state) {
                   self->end_call_list(list.get());
                   for (const auto& each : std::exchange(list->calls, {}))
                     state.sends().start(each->take_for(list->actor));
                 }});
}

void cluster_hub::end_call_list(const call_list* only) const {
  std::shared_ptr<call_list> open;
  const std::scoped_lock hold(calls_lock_);
  open = open_list_.lock();
  if (only == nullptr || open.get() == only) open_list_.reset();
}

std::shared_ptr<detail::lost_messages> cluster_hub::losses_of(const std::string& service) const {
  const auto wanted = desired();
  if (const local_service* local = wanted->find(service); local != nullptr && local->client)
    return local->client->losses();
  if (!losses_.get()->contains(service)) {
    losses_.update([&](auto& all) {
      all.emplace(service, std::make_shared<detail::lost_messages>(
                               host_, concat({"services/", service}), log_));
    });
  }
  return losses_.get()->at(service);
}

bool cluster_hub::wait_for_view(time_point until,
                                const std::function<bool(const cluster_view&)>& condition) const {
  return view_->wait_until(host_->prepare_wait([&] { return condition(*view()); }, until),
                           condition);
}

}  // namespace troupe::cluster

#include "runtime/cluster/calls/cluster_send.hpp"

#include "actors/cluster/calls/send_bundle.hpp"
#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/transport/link.hpp"

namespace troupe::cluster {
namespace {

bool go_alike(const wire::Call& first, const wire::Call& second) {
  return &first == &second ||
         (first.service() == second.service() && first.target() == second.target() &&
          first.remaining_ns() == second.remaining_ns());
}

/// After false, the group is left to the actor.
bool start_sends_on_link(const cluster_hub& hub, const std::shared_ptr<open_send_group>& group) {
  const auto permit = hub.host->enter_nested();
  const auto routes = hub.routes.get();
  const route* const target = routes->find_for_batch(*group->common(), group->key());
  return permit && target != nullptr && target->way->home().sends.start(group, *routes);
}

}  // namespace

open_send_group::open_send_group(std::shared_ptr<const cluster_hub> hub, send_address&& address,
                                 std::uint64_t receiver, const detail::outgoing_request& request,
                                 queued_send&& first)
    : hub_(std::move(hub)),
      common_(std::move(address.common)),
      key_(address.key),
      types_(address.codecs.request.type, address.codecs.response.type),
      receiver_(receiver),
      first_deadline_(request.deadline),
      attributes_(request.attributes) {
  sends_.push_back(std::move(first));
}

bool open_send_group::try_add(const send_address& address, const detail::outgoing_request& request,
                              queued_send& send) {
  if (address.key != key_ || !go_alike(*address.common, *common_) ||
      std::pair(address.codecs.request.type, address.codecs.response.type) != types_)
    return false;
  const std::lock_guard hold(lock_);
  if (is_closed_ || sends_.size() == max_batch_sends ||
      (request.attributes != attributes_ &&
       detail::or_defaults(request.attributes) != detail::or_defaults(attributes_)))
    return false;
  sends_.push_back(std::move(send));
  return true;
}

send_queue& open_send_group::close() {
  const std::lock_guard hold(lock_);
  is_closed_ = true;
  return sends_;
}

void open_send_group::end(std::size_t count, const error& problem) {
  if (count == 0) return;
  std::size_t bytes = 0;
  for (std::size_t index = 0; index < count; ++index) {
    const queued_send& send = sends_.front();
    bytes += send.payload.size();
    if (send.observer) static_cast<hop_spans&>(*send.observer).finish(problem.code);
    sends_.pop_front();
  }
  if (problem) hub_->losses_of(common_->service())->count(problem, count);
  hub_->messages.remove_sends(receiver_, count, bytes);
}

void open_send_group::finish(const error& problem) {
  end(close().size(), problem);
  attributes_.reset();
}

recycled<call_request> open_send_group::as_request() {
  recycled<call_request> request = make_recycled<call_request>(key_.size());
  request->call.MergeFrom(*common_);
  if (!key_.empty()) request->call.set_key(key_);
  request->deadline = first_deadline_;
  request->done = [group = shared_from_this()](const wire::Reply& reply) {
    group->finish(error_in(reply));
  };
  request->cancel = detail::or_defaults(attributes_).cancel;
  request->sends = shared_from_this();
  request->order_mark = hub_->order_mark(common_->service(), key_);
  return request;
}

error start_send(const std::shared_ptr<const cluster_hub>& hub, send_address&& address,
                 std::string payload, const detail::outgoing_request& request,
                 detail::send_mode mode) {
  if (address.key.size() > incoming_calls::max_key_bytes)
    return {errc::too_large, "a key has at most 512 bytes"};
  if (payload.size() > hub->settings.message_limit_bytes)
    return {errc::too_large, "the message is larger than cluster.message_limit_bytes"};
  const wire::Call& common = *address.common;
  const std::uint64_t receiver = open_messages::receiver_hash(common.service(), address.key);
  const auto admitted = hub->messages.add_send(receiver, payload.size(), mode);
  if (!admitted) return admitted.error();

  queued_send send{std::move(payload), request.id.value, request.trace.high, request.trace.low};
  send.observer = hop_spans::start(hub->traces, request.trace, common.service(), send);
  const bool is_plain =
      !common.needs_state() && !detail::or_defaults(request.attributes).cancel.stop_possible();
  // The sends to a service that several members run do not wait for each other.
  const bool has_order = !address.key.empty() || !common.target().empty() ||
                         hub->lone_services.get()->contains(common.service());
  const bool may_join = has_order && is_plain;
  if (may_join && admitted->group && admitted->group->try_add(address, request, send)) return {};

  const auto group = detail::make_transient<open_send_group>(hub, std::move(address), receiver,
                                                             request, std::move(send));
  const bool fits = is_plain && (!request.attributes || fits_bundle(*group->common()));
  if (!fits || !start_sends_on_link(*hub, group)) hub->call(group->as_request());
  hub->messages.note_group(receiver, *admitted, may_join ? group : nullptr);
  return {};
}

}  // namespace troupe::cluster

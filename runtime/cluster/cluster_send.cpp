#include "runtime/cluster/cluster_send.hpp"

#include "runtime/cluster/hop_spans.hpp"

namespace troupe::cluster {

/// Thread-safe until it is closed. It has a mutex because senders cannot wait for a message.
class open_send_group final : public send_group {
 public:
  open_send_group(std::shared_ptr<const cluster_hub> hub, const send_address& address,
                  std::uint64_t receiver, const detail::outgoing_request& request,
                  queued_send&& first)
      : hub_(std::move(hub)),
        service_(address.service),
        key_(address.key),
        member_(address.member),
        types_(address.codecs.request.type, address.codecs.response.type),
        receiver_(receiver),
        time_(request.deadline - request.sent),
        attributes_(request.attributes) {
    sends_.push_back(std::move(first));
  }

  /// Takes the send if it returns true.
  [[nodiscard]] bool try_add(const send_address& address, const detail::outgoing_request& request,
                             queued_send& send) {
    if (address.key != key_ || address.service != service_ || address.member != member_ ||
        std::pair(address.codecs.request.type, address.codecs.response.type) != types_ ||
        request.deadline - request.sent != time_)
      return false;
    const std::lock_guard hold(lock_);
    if (is_closed_ || sends_.size() == max_batch_sends ||
        (request.attributes != attributes_ &&
         detail::or_defaults(request.attributes) != detail::or_defaults(attributes_)))
      return false;
    sends_.push_back(std::move(send));
    return true;
  }

  [[nodiscard]] std::deque<queued_send>& close() override {
    const std::lock_guard hold(lock_);
    is_closed_ = true;
    return sends_;
  }

  void end(std::size_t count, const error& problem) override {
    if (count == 0) return;
    std::size_t bytes = 0;
    for (std::size_t index = 0; index < count; ++index) {
      const queued_send& send = sends_.front();
      bytes += send.payload.size();
      if (send.observer) static_cast<hop_spans&>(*send.observer).finish(problem.code);
      sends_.pop_front();
    }
    if (problem) hub_->losses_of(service_)->count(problem, count);
    hub_->messages.remove_sends(receiver_, count, bytes);
  }

  /// For the end of its request. Sends are left only if the cluster's actor has ended. The attributes may hold what forwards
  /// a cancellation, so they do not end on the thread of the links.
  void finish(const error& problem) {
    end(close().size(), problem);
    attributes_.reset();
  }

 private:
  const std::shared_ptr<const cluster_hub> hub_;
  const std::string service_;
  const std::string key_;
  const std::string member_;
  const std::pair<const std::type_info*, const std::type_info*> types_;
  const std::uint64_t receiver_;
  const duration time_;
  std::mutex lock_;
  detail::shared_attributes attributes_;
  std::deque<queued_send> sends_;
  bool is_closed_ = false;
};

error start_send(const std::shared_ptr<const cluster_hub>& hub, const send_address& address,
                 std::string payload, const detail::outgoing_request& request,
                 detail::send_mode mode, const std::function<void(wire::Call&)>& fill_call) {
  if (address.key.size() > incoming_calls::max_key_bytes)
    return {errc::too_large, "a key has at most 512 bytes"};
  if (payload.size() > hub->settings.message_limit_bytes)
    return {errc::too_large, "the message is larger than cluster.message_limit_bytes"};
  const std::uint64_t receiver = open_messages::receiver_hash(address.service, address.key);
  const auto admitted = hub->messages.add_send(receiver, payload.size(), mode);
  if (!admitted) return admitted.error();
  queued_send send{std::move(payload), request.id.value, request.trace.high, request.trace.low};
  send.observer = hop_spans::start(hub->traces, request.trace, address.service, send);
  const std::stop_token& cancel = detail::or_defaults(request.attributes).cancel;
  const bool needs_state = mode == detail::send_mode::if_alive;
  // The sends to a service that several members run do not wait for each other.
  const bool has_order = !address.key.empty() || !address.member.empty() ||
                         hub->lone_services.get()->contains(address.service);
  const bool may_join = has_order && !needs_state && !cancel.stop_possible();
  if (may_join && admitted->group && admitted->group->try_add(address, request, send)) return {};

  const auto group =
      std::make_shared<open_send_group>(hub, address, receiver, request, std::move(send));
  recycled<call_request> sent = make_recycled<call_request>(address.key.size());
  wire::Call& call = sent->call;
  fill_call(call);
  call.clear_request_id();
  call.clear_trace_high();
  call.clear_trace_low();
  call.set_one_way(true);
  call.set_needs_state(needs_state);
  call.set_remaining_ns((request.deadline - request.sent).count());
  sent->deadline = request.deadline;
  sent->done = [group](const wire::Reply& reply) { group->finish(error_in(reply)); };
  sent->cancel = cancel;
  sent->sends = group;
  hub->call(std::move(sent));
  hub->messages.note_group(receiver, *admitted, may_join ? group : nullptr);
  return {};
}

}  // namespace troupe::cluster

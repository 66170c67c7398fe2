#include "runtime/cluster/calls/send_delivery.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <variant>

#include "runtime/service/service_id.hpp"

namespace troupe::cluster {
namespace {

// The send that it would wait for may be the very request that waits for it.
bool is_awaited_by_its_receiver(const wire::Call& call) {
  if (!call.key().empty())
    return call.awaited_by().key() == call.key() && call.awaited_by().service() == call.service();
  const auto& waiting = call.waiting_services();
  return !waiting.empty() &&
         std::ranges::contains(waiting, detail::service_id(concat({"services/", call.service()})));
}

/// Null if that process is gone, or runs nothing.
const wire::Offer* any_offer_of(const member* node, std::uint64_t node_id) {
  if (node == nullptr || node->is_gone() || node->record.node_id() != node_id) return nullptr;
  const auto& offers = node->record.offers();
  const auto found = std::ranges::find(offers, false, &wire::Offer::standby);
  return found == offers.end() ? nullptr : &*found;
}

}  // namespace

void send_delivery::start(call_request&& request) {
  if (request.sends) return order_->add_group(std::move(request));
  const wire::Call& call = request.call;
  const bool is_command = call.has_order() && call.order().kind() != wire::Order::CHECK_LIVES;
  order_->place(request, !is_command && !is_awaited_by_its_receiver(call));
  parts_.calls.start(std::move(request));
}

void send_delivery::settle(const stream_name& name) {
  order_->close_stream(name.id);
  if (!order_->find_unsettled(name.id)) return;
  parts_.context.count(event::retry);
  due_streams_.emplace(parts_.context.now, closed_stream{name});
}

bool send_delivery::advance() {
  if (groups_.advance()) return true;
  if (!due_streams_.empty() && due_streams_.begin()->first <= parts_.context.now) {
    ask(std::move(due_streams_.extract(due_streams_.begin()).mapped()));
    return true;
  }
  std::optional<send_order::work> next =
      order_->take_work((parts_.context.settings.max_calls + 3) / 4);
  if (!next) return false;
  if (auto* const group = std::get_if<call_request>(&*next)) {
    groups_.start(std::move(*group));
  } else {
    parts_.calls.resume(std::get<std::uint64_t>(*next));
  }
  return true;
}

void send_delivery::tick() {
  groups_.forget_gone_members();
  order_->tick(parts_.context.now);
}

time_point send_delivery::next_due() const {
  return std::min(groups_.next_due(),
                  due_streams_.empty() ? time_point::max() : due_streams_.begin()->first);
}

void send_delivery::ask(closed_stream closed) {
  const stream_name& name = closed.name;
  const auto unsettled = order_->find_unsettled(name.id);
  if (!unsettled) return;
  const wire::Offer* const offer =
      any_offer_of(parts_.members.table().find(name.member), name.node_id);
  if (offer == nullptr || parts_.members.self().has_left())
    return order_->give_up(name.id, lost_link(name.member), true);
  wire::Call call = order_call(wire::Order::SETTLE_STREAM, offer->service());
  call.set_target(name.member);
  call.set_one_way(true);  // Like a send, it takes no slot.
  wire::StreamQuestion& question = *call.mutable_order()->mutable_stream();
  question.set_stream(name.id);
  question.set_receiver(name.node_id);
  question.set_read_outcomes(unsettled->read_outcomes);
  parts_.calls.start({.call = std::move(call),
                      .deadline = parts_.context.now + batch_reply_time,
                      .done = std::bind_front(&send_delivery::receive, this, std::move(closed)),
                      .has_one_attempt = true});
}

void send_delivery::receive(closed_stream closed, const wire::Reply& reply) {
  cluster_context& context = parts_.context;
  const auto unsettled = order_->find_unsettled(closed.name.id);
  if (!unsettled) return;
  if (reply.has_stream()) {
    const bool may_have_forgotten =
        reply.stream().received() == 0 &&
        (unsettled->read_outcomes > 0 || context.now - unsettled->begun >= stream_retention);
    if (may_have_forgotten)
      return order_->give_up(closed.name.id, lost_link(closed.name.member), false);
    order_->settle(closed.name.id, reply.stream());
    if (!reply.stream().outcomes().empty()) closed.questions = 0;
  }
  const duration pause = resilience::exponential_backoff(std::chrono::milliseconds(2),
                                                         context.interval, ++closed.questions);
  due_streams_.emplace(context.now + context.random.between(pause / 2, pause), std::move(closed));
}

}  // namespace troupe::cluster

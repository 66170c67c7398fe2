#include "runtime/cluster/calls/send_order.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/service/service_id.hpp"

namespace troupe::cluster {
namespace {

// The send that it would wait for may be the very request that waits for it.
bool is_awaited_by_its_receiver(const wire::Call& call) {
  if (!call.key().empty())
    return call.awaited_by().key() == call.key() && call.awaited_by().service() == call.service();
  const auto& waiting = call.waiting_services();
  return std::count(waiting.begin(), waiting.end(),
                    detail::service_id(concat({"services/", call.service()}))) > 0;
}

}  // namespace

bool send_order::has_several_receivers(const wire::Call& call) const {
  const service_placement* placement = parts_.directory.find(call.service());
  return call.key().empty() && call.target().empty() && placement != nullptr &&
         placement->providers.size() > 1 &&
         placement->providers.front().offer->kind() == wire::Offer::STATELESS;
}

void send_order::start(call_request&& request) {
  const wire::Call& call = request.call;
  if (links_ != nullptr && links_->claim(call)) keep_place(call);
  if (!request.sends) {
    if (!receivers_.empty()) hold(request);
    return parts_.calls.start(std::move(request));
  }
  const std::uint64_t serial = ++last_serial_;
  const auto [target, is_new] =
      receivers_.try_emplace({.service = call.service(),
                              .key = call.key(),
                              .member = call.target(),
                              .serial = has_several_receivers(call) ? serial : 0});
  target->second.sends.push_back({serial, std::move(request)});
  if (is_new) ready_.emplace(serial, target);
}

send_order::position send_order::keep_place(const wire::Call& call) {
  const auto target = receivers_.try_emplace({call.service(), call.key(), call.target()}).first;
  std::list<numbered_send>& sends = target->second.sends;
  if (std::ranges::all_of(sends, &numbered_send::has_sends))
    sends.push_back({++last_serial_, {}, false});
  return target;
}

void send_order::take_over(std::vector<call_request> groups) {
  const auto target = keep_place(groups.front().call);
  std::list<numbered_send>& sends = target->second.sends;
  const auto place = std::ranges::find(sends, false, &numbered_send::has_sends);
  const bool is_first = place == sends.begin();
  for (call_request& group : groups) sends.insert(place, {place->serial, std::move(group)});
  sends.erase(place);
  if (is_first) begin_first(target);
}

void send_order::hold(call_request& request) {
  const wire::Call& call = request.call;
  const auto target = receivers_.find({call.service(), call.key(), call.target()});
  const bool is_command = call.has_order() && call.order().kind() != wire::Order::CHECK_LIVES;
  if (target == receivers_.end() || is_command || is_awaited_by_its_receiver(call)) return;
  request.after_send = target->second.last_awaited = target->second.sends.back().serial;
  if (ready_.erase(target->second.sends.front().serial) > 0) begin_first(target);
}

void send_order::begin_first(position target) {
  call_request& request = target->second.sends.front().request;
  request.done = [this, target, done = std::move(request.done)](wire::Reply&& reply) {
    ended_.push_back(target);
    done(std::move(reply));
  };
  deliveries_.start(std::move(request));
}

void send_order::remove_first(position target) {
  auto& [sends, last_awaited] = target->second;
  const std::uint64_t serial = sends.front().serial;
  if (sends.size() == 1 || std::next(sends.begin())->serial != serial) parts_.calls.resume(serial);
  sends.pop_front();
  if (sends.empty()) {
    receivers_.erase(target);
  } else if (!sends.front().has_sends) {
    return;
  } else if (sends.front().serial <= last_awaited) {
    begin_first(target);
  } else {
    ready_.emplace(sends.front().serial, target);
  }
}

bool send_order::advance() {
  if (!ended_.empty()) {
    remove_first(ended_.front());
    ended_.pop_front();
    return true;
  }
  if (deliveries_.advance()) return true;
  const std::size_t under_way = receivers_.size() - ready_.size();
  if (ready_.empty() || 4 * under_way >= parts_.context.settings.max_calls) return false;
  begin_first(ready_.extract(ready_.begin()).mapped());
  return true;
}

}  // namespace troupe::cluster

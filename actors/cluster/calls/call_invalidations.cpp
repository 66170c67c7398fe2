#include "actors/cluster/calls/call_invalidations.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

// Orders for an unresponsive member must not take the slots of other calls.
constexpr std::uint32_t max_open_orders = 64;
constexpr duration order_time = std::chrono::seconds(30);
constexpr duration repeat_pause = std::chrono::seconds(1);

bool may_have_cache(const member& node, const std::string& service) {
  return !node.has_left() && std::ranges::any_of(node.record.offers(), [&](const auto& offer) {
    return offer.service() == service && offer.kind() == wire::Offer::STATELESS;
  });
}

}  // namespace

void call_invalidations::broadcast(wire::Call order) {
  for (const auto& [name, node] : members_.table().all()) {
    if (node.is_self || !may_have_cache(node, order.service())) continue;
    const auto entry = receivers_.try_emplace({name, order.service()}).first;
    receiver& target = entry->second;
    target.has_missed |= node.is_gone() || target.open >= max_open_orders;
    order.set_target(name);
    if (!target.has_missed) send(entry, order);
  }
}

void call_invalidations::tick() {
  if (members_.self().is_up() && evictions_ != members_.evictions()) {
    evictions_ = members_.evictions();
    context_.services.empty_caches();
  }
  for (auto next = receivers_.begin(); next != receivers_.end();) settle(next++);
}

void call_invalidations::send(receiver_map::iterator entry, const wire::Call& order) {
  ++entry->second.open;
  const auto done = [this, entry](const wire::Reply& reply) {
    auto& [names, target] = *entry;
    if (error_in(reply)) {
      context_.log.warn(
          "order_not_confirmed",
          {{"service", names.second}, {"member", names.first}, {"reason", reply.error_text()}});
      target.has_missed = true;
      target.next_repeat = context_.now + repeat_pause;
    }
    --target.open;
    settle(entry);
  };
  start_({.call = order, .deadline = context_.now + order_time, .done = done});
}

// It may erase the entry.
void call_invalidations::settle(receiver_map::iterator entry) {
  auto& [names, target] = *entry;
  if (target.open > 0) return;
  const member* const node = members_.table().find(names.first);
  if (!target.has_missed || node == nullptr || !may_have_cache(*node, names.second)) {
    receivers_.erase(entry);
    return;
  }
  // An order that only waits would hold up the stop of this node.
  const bool is_cut_off = node->is_suspect && members_.self().record.leaving();
  if (node->is_gone() || is_cut_off || context_.now < target.next_repeat) return;
  target.has_missed = false;
  wire::Call all = order_call(wire::Order::INVALIDATE_ALL, names.second);
  all.set_target(names.first);
  send(entry, all);
}

}  // namespace troupe::cluster

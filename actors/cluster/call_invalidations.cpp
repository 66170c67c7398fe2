#include "actors/cluster/call_invalidations.hpp"

namespace troupe::cluster {

void call_invalidations::broadcast(wire::Call order) {
  const auto* placement = directory_.find(order.service());
  if (placement == nullptr) return;
  for (const provider& each : std::vector(placement->providers)) {
    order.set_target(each.node->name());
    if (!each.node->is_self) send(order);
  }
}

// Orders for a silent member must not take the slots of other calls.
void call_invalidations::send(const wire::Call& order) {
  constexpr std::uint32_t max_open = 64;
  const auto entry = receivers_.try_emplace({order.target(), order.service()}).first;
  entry->second.has_overflow |= entry->second.open >= max_open;
  if (entry->second.has_overflow) return;
  ++entry->second.open;
  const auto done = [this, entry](const wire::Reply& reply) {
    const auto [name, service] = entry->first;
    if (error_in(reply)) {
      context_.log.warn("order_not_confirmed",
                        {{"service", service}, {"member", name}, {"reason", reply.error_text()}});
    }
    if (--entry->second.open > 0 || !receivers_.extract(entry).mapped().has_overflow) return;
    wire::Call all = order_call(wire::Order::INVALIDATE_ALL, service);
    all.set_target(name);
    send(all);
  };
  start_({.call = order, .deadline = context_.now + std::chrono::seconds(30), .done = done});
}

}  // namespace troupe::cluster

#include "actors/cluster/entities/key_fetches.hpp"

#include <algorithm>

namespace troupe::cluster {
namespace {

constexpr std::size_t max_open_fetches = 1024;
constexpr int fetch_intervals = 5;

}  // namespace

void key_fetches::ask(const std::string& key) {
  const service_placement& placement = *parts_.directory.find(service_);
  if (open_.size() >= max_open_fetches || placement.unsettled.empty() ||
      std::ranges::any_of(placement.unsettled, stores_keys) || !open_.insert(key).second)
    return;
  struct progress {
    std::size_t open = 0;
    bool is_clear = true;
  };
  const auto replies = std::make_shared<progress>(progress{placement.unsettled.size()});
  const auto done = [this, key, replies, resets = resets_](const wire::Reply& reply) {
    replies->is_clear &= reply.error_code().empty();
    if (--replies->open > 0 || resets != resets_) return;
    open_.erase(key);
    if (replies->is_clear) on_clear_(key);
  };
  for (const provider& candidate : placement.unsettled) {
    wire::Call call = order_call(wire::Order::FETCH_KEY, service_, key);
    call.mutable_order()->set_placement(placement.hash);
    call.set_target(candidate.node->name());
    parts_.calls.start({.call = std::move(call),
                        .deadline = parts_.context.now + fetch_intervals * parts_.context.interval,
                        .done = done,
                        .has_one_attempt = true});
  }
}

void key_fetches::reset() {
  open_.clear();
  ++resets_;
}

}  // namespace troupe::cluster

// The part of `outgoing_calls` that chooses among the members that could take a call.

#include <algorithm>
#include <limits>
#include <utility>

#include "actors/cluster/outgoing_calls.hpp"

namespace troupe::cluster {
namespace {

constexpr double max_load_ratio = 1.25;
// Fewer open requests than this differ between members by chance, and are no reason to move a key.
constexpr double min_load_to_move = 32;
constexpr double no_room = std::numeric_limits<double>::infinity();

bool is_remote(const provider& candidate) { return !candidate.node->is_self; }

}  // namespace

// The load in a heartbeat is old. The open calls of this node show at once that a member is stuck.
double outgoing_calls::load_of(const member& node) const {
  if (node.is_self) return static_cast<double>(context_.services.load());
  const auto sent = calls_by_hop_.find(node.name());
  return static_cast<double>(
      std::max<std::size_t>(node.link ? node.link->heartbeat.load() : 0,
                            sent == calls_by_hop_.end() ? 0 : sent->second.size()));
}

provider outgoing_calls::balance(const open_call& open, std::vector<provider> candidates) {
  if (candidates.size() == 1) return candidates.front();
  const std::string& key = open.frame.call().key();
  if (key.empty()) {
    const bool is_balanced = open.is_balanced(*candidates.front().offer);
    // A node that runs the service sends the others too few calls to compare them, so it believes their reports.
    if (open.request.runs_locally)
      prefer(candidates,
             [this](const provider& candidate) { return !loads_.of(candidate).is_failing; });
    if (open.request.spills) prefer_room(candidates);
    if (is_balanced) ranking_.narrow(candidates, loads_);
    if (open.request.spills) prefer(candidates, is_remote);
    return less_loaded_of_two(std::move(candidates), is_balanced);
  }
  double total_load = 0;
  double total_capacity = 0;
  for (const auto& candidate : candidates) {
    total_load += load_of(*candidate.node);
    total_capacity += candidate.node->record.capacity();
  }
  prefer(candidates, [&](const provider& candidate) {
    const double fair_load = total_load * candidate.node->record.capacity() / total_capacity;
    return load_of(*candidate.node) <= std::max(min_load_to_move, max_load_ratio * fair_load);
  });
  return *owner_of(key, candidates);
}

provider outgoing_calls::less_loaded_of_two(std::vector<provider> candidates, bool by_service) {
  if (candidates.size() == 1) return candidates.front();
  std::swap(candidates[0], candidates[context_.random.below(candidates.size())]);
  std::swap(candidates[1], candidates[1 + context_.random.below(candidates.size() - 1)]);
  if (by_service) {
    const double first = loads_.of(candidates[0]).calls_per_worker();
    const double second = loads_.of(candidates[1]).calls_per_worker();
    if (first < second && second < no_room) return candidates[0];
    if (second < first && first < no_room) return candidates[1];
  }
  return std::ranges::min(candidates[0], candidates[1], {}, [&](const provider& candidate) {
    return load_of(*candidate.node) / candidate.node->record.capacity();
  });
}

// With the ratio, members that are about equally busy do not trade their calls.
double outgoing_calls::spill_threshold(const provider& candidate, const wire::Offer& own) const {
  const member& node = *candidate.node;
  const bool takes_calls = !node.is_self && node.is_reachable() && !node.record.draining() &&
                           candidate.offer->signature() == own.signature() &&
                           !ranking_.is_ejected(candidate);
  if (!takes_calls) return no_room;
  const service_loads::estimate load = loads_.of(candidate);
  return load.is_failing ? no_room : max_load_ratio * load.calls_per_worker();
}

void outgoing_calls::prefer_room(std::vector<provider>& candidates) const {
  const auto self = std::ranges::find_if_not(candidates, is_remote);
  if (self == candidates.end()) return;
  const wire::Offer& own = *self->offer;
  const double own_load = loads_.of(*self).calls_per_worker();
  std::erase_if(candidates, [&](const provider& candidate) {
    return is_remote(candidate) && own_load <= spill_threshold(candidate, own);
  });
}

void outgoing_calls::publish_room(const std::string& service) {
  const wire::Offer* own = directory_.own_offer(service);
  if (own == nullptr || own->kind() != wire::Offer::STATELESS) return;
  double threshold = no_room;
  for (const provider& candidate : directory_.find(service)->providers)
    threshold = std::min(threshold, spill_threshold(candidate, *own));
  context_.services.set_spill_threshold(service, threshold);
}

void outgoing_calls::receive_loads(const std::string& name, const wire::Heartbeat& heartbeat) {
  for (const wire::ServiceLoad& report : heartbeat.service_loads())
    loads_.record_report(name, report.service(), report);
}

void outgoing_calls::review_members() {
  loads_.prune(members_.table());
  for (const wire::Offer& own : members_.self().record.offers()) publish_room(own.service());
}

}  // namespace troupe::cluster

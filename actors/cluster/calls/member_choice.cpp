#include "actors/cluster/calls/member_choice.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <limits>
#include <utility>

#include "actors/cluster/calls/call_sequences.hpp"
#include "actors/cluster/membership/version_contents.hpp"

namespace troupe::cluster {
namespace {

constexpr double max_load_ratio = 1.25;
// Fewer open requests than this differ between members by chance, and are no reason to move a key.
constexpr double min_load_to_move = 32;
constexpr double no_room = std::numeric_limits<double>::infinity();

bool is_remote(const provider& candidate) { return !candidate.node->is_self; }

// Empty if they are known.
std::string_view reason_for_unknown_owners(const membership& members) {
  if (members.self().record.state() == wire::Member::JOINING)
    return "has no known owners before this node has joined";
  if (!members.is_unsure()) return {};
  return "has no known owners before this node has heard of its former members; see "
         "`troupe cluster status`";
}

void remove_other_contents(std::vector<provider>& candidates, const wire::Call& call,
                           service_directory& directory, const member& self) {
  const auto has_contents = [](const provider& candidate) {
    return may_have_contents(*candidate.offer);
  };
  if (std::ranges::none_of(candidates, has_contents)) return;
  const auto may_not_answer = [&](const member& node) {
    return is_overruled(directory, node, call.service(), call.version());
  };
  const wire::Offer* own = may_not_answer(self) ? nullptr : directory.own_offer(call.service());
  std::erase_if(candidates, [&](const provider& candidate) {
    return may_not_answer(*candidate.node) ||
           (own != nullptr && has_other_content(*own, *candidate.offer, call.version()));
  });
}

}  // namespace

error member_choice::no_route(const open_call& open, errc code, std::string_view reason) const {
  return on_the_way(
      {code, concat({"the service '", open.frame.call().service(), "' ", reason,
                     members_.is_partitioned() ? "; this node is partitioned" : ""})});
}

// The address of an actor may arrive a moment before the record of its member.
bool member_choice::has_lost_its_node(const open_call& open) {
  constexpr std::uint32_t pauses_for_record = 10;
  const member* const target = members_.table().find(open.fixed_target);
  return target != nullptr ? target->is_gone()
                           : members_.self().is_up() && open.pauses >= pauses_for_record;
}

result<std::vector<provider>> member_choice::candidates_for(const open_call& open) {
  const auto& call = open.frame.call();
  if (call.to_spawned() && has_lost_its_node(open)) {
    return caused_by(failure_cause::ended_actor,
                     {errc::unavailable, "the actor has ended (node_gone)"});
  }
  const auto* placement = directory_.find(call.service());
  if (placement == nullptr)
    return no_route(open, errc::unavailable, "runs on no member that this node knows");
  auto candidates = placement->providers;
  if (!open.fixed_target.empty()) {
    std::erase_if(candidates, [&](const provider& candidate) {
      return candidate.node->name() != open.fixed_target;
    });
  } else if (is_keyed(*candidates.front().offer)) {
    if (call.key().empty())
      return no_route(open, errc::bad_input, "needs a key: call it through for_key");
    if (const std::string_view reason = reason_for_unknown_owners(members_); !reason.empty())
      return no_route(open, errc::unavailable, reason);
    const auto* owner = owner_of(call.key(), placement->owners);
    if (owner == nullptr)
      return no_route(open, errc::unavailable,
                      "has no member that is up and has reached the store that it needs");
    if (open.is_bound_to_sequence() && !recognizes_retries(*owner->offer))
      return no_route(open, errc::unavailable,
                      "has moved the key to a member that cannot recognize a retry");
    candidates = {*owner};
  } else {
    remove_other_contents(candidates, call, directory_, members_.self());
  }
  return candidates;
}

namespace {

std::string lack_of_candidates(const open_call& open) {
  return open.frame.call().to_spawned() ? concat({"does not run on ", open.fixed_target})
                                        : "runs nowhere at the moment";
}

}  // namespace

result<member_choice::route> member_choice::choose(const open_call& open) {
  const auto& call = open.frame.call();
  auto found = candidates_for(open);
  if (!found) return found.error();
  auto& candidates = *found;
  // While the types of a service change in an upgrade, each caller stays with its own.
  prefer(candidates, [&](const provider& candidate) {
    return candidate.offer->signature() == call.signature();
  });
  if (open.request.on_chunk) {
    prefer(candidates, [](const provider& candidate) {
      return candidate.offer->streams() && candidate.node->is_reachable();
    });
  }
  const auto is_in_use = [&](const member& node) {
    return std::ranges::any_of(open.attempts, [&](const call_attempt& sent) {
      return sent.hop == node.name() || sent.target == node.name();
    });
  };
  std::erase_if(candidates, [&](const provider& candidate) {
    return candidate.offer->standby() || is_in_use(*candidate.node) ||
           std::ranges::count(open.rejected_by, candidate.node->name()) > 0;
  });
  if (candidates.empty()) return no_route(open, errc::unavailable, lack_of_candidates(open));
  // During an upgrade, only some members may say that the service is idempotent.
  std::erase_if(candidates, [&](const provider& candidate) {
    return open.possible_runs() > 0 && !is_repeatable(*candidate.offer, is_item(call));
  });
  if (candidates.empty()) {
    return no_route(open, errc::unavailable,
                    "may have executed the request, and is not idempotent on the other members");
  }
  prefer(candidates, [](const provider& candidate) { return candidate.node->is_reachable(); });
  prefer(candidates, [](const provider& candidate) { return !candidate.node->record.draining(); });
  prefer(candidates, [](const provider& candidate) { return !candidate.node->record.leaving(); });
  if (open.request.prefers_local)
    prefer(candidates, [](const provider& candidate) { return candidate.node->is_self; });
  const auto target = balance(open, std::move(candidates));
  const auto* hop = hop_to(*target.node);
  if (hop == nullptr || is_in_use(*hop) || (!open.request.may_be_relayed && hop != target.node)) {
    return no_route(open, errc::unavailable,
                    concat({"runs on ", target.node->name(), ", which does not respond"}));
  }
  return route{hop, target};
}

// Returns null if no member can relay.
const member* member_choice::hop_to(const member& target) {
  if (target.is_reachable()) return &target;
  std::vector<const member*> relays;
  for (const auto& [name, peer] : members_.table().all()) {
    if (!peer.is_self && peer.is_up() && !peer.record.draining() && peer.is_reachable() &&
        !peer.suspects(target))
      relays.push_back(&peer);
  }
  return relays.empty() ? nullptr : relays[context_.random.below(relays.size())];
}

// The load in a heartbeat is old. The open calls of this node show at once that a member is stuck.
double member_choice::load_of(const member& node) const {
  if (node.is_self) return static_cast<double>(context_.services.load());
  const auto sent = calls_by_hop_.find(node.name());
  return static_cast<double>(
      std::max<std::size_t>(node.link ? node.link->heartbeat.load() : 0,
                            sent == calls_by_hop_.end() ? 0 : sent->second.size()));
}

provider member_choice::balance(const open_call& open, std::vector<provider> candidates) {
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

provider member_choice::less_loaded_of_two(std::vector<provider> candidates, bool by_service) {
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
double member_choice::spill_threshold(const provider& candidate, const wire::Offer& own) const {
  const member& node = *candidate.node;
  const bool takes_calls = !node.is_self && node.is_reachable() && !node.record.draining() &&
                           candidate.offer->signature() == own.signature() &&
                           !has_other_content(own, *candidate.offer, {}) &&
                           !ranking_.is_ejected(candidate);
  if (!takes_calls) return no_room;
  const service_loads::estimate load = loads_.of(candidate);
  return load.is_failing ? no_room : max_load_ratio * load.calls_per_worker();
}

void member_choice::prefer_room(std::vector<provider>& candidates) const {
  const auto self = std::ranges::find_if_not(candidates, is_remote);
  if (self == candidates.end()) return;
  const wire::Offer& own = *self->offer;
  const double own_load = loads_.of(*self).calls_per_worker();
  std::erase_if(candidates, [&](const provider& candidate) {
    return is_remote(candidate) && own_load <= spill_threshold(candidate, own);
  });
}

void member_choice::publish_room(const std::string& service) {
  const wire::Offer* own = directory_.own_offer(service);
  if (own == nullptr || own->kind() != wire::Offer::STATELESS) return;
  double threshold = no_room;
  for (const provider& candidate : directory_.find(service)->providers)
    threshold = std::min(threshold, spill_threshold(candidate, *own));
  context_.services.set_spill_threshold(service, threshold);
}

bool member_choice::has_working_member(const open_call& open) {
  const auto candidates = candidates_for(open);
  return candidates && std::ranges::any_of(*candidates, [this](const provider& candidate) {
           return !loads_.of(candidate).is_failing;
         });
}

void member_choice::record_start(const open_call& open, const call_attempt& sent) {
  const wire::Call& call = open.frame.call();
  if (sent.is_balanced) {
    loads_.record_start(sent.target, call.service());
    ranking_.record_start(call);
  }
  calls_by_hop_[sent.hop].insert(call.id());
  if (open.request.spills) publish_room(call.service());
}

void member_choice::record_end(const open_call& open, const call_attempt& ended,
                               call_outcome evidence) {
  const wire::Call& call = open.frame.call();
  const auto sent = calls_by_hop_.find(ended.hop);
  sent->second.erase(call.id());
  if (sent->second.empty()) calls_by_hop_.erase(sent);
  if (!ended.is_balanced) return;
  loads_.record_end(ended.target, call.service());
  ranking_.record_end(call, ended.target, evidence, context_.now - ended.start);
}

void member_choice::record_reply(const open_call& open, const std::string& target,
                                 const wire::Reply& reply) {
  const std::string& service = open.frame.call().service();
  if (reply.has_load()) loads_.record_report(target, service, reply.load());
  if (open.request.spills) publish_room(service);
}

void member_choice::receive_loads(const std::string& name, const wire::Heartbeat& heartbeat) {
  for (const wire::ServiceLoad& report : heartbeat.service_loads())
    loads_.record_report(name, report.service(), report);
}

void member_choice::review_members() {
  loads_.prune(members_.table());
  for (const wire::Offer& own : members_.self().record.offers()) publish_room(own.service());
}

}  // namespace troupe::cluster

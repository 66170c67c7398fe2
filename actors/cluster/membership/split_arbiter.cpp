#include "actors/cluster/membership/split_arbiter.hpp"

#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <utility>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/membership/member_table.hpp"
#include "actors/cluster/membership/membership.hpp"
#include "actors/cluster/membership/split_ledger.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {
namespace {

constexpr duration identification_pause = std::chrono::seconds(5);

bool gains_by_arbiter(const member& node) {
  return node.is_up() && (!node.record.arbiter().empty() ||
                          std::ranges::contains(node.record.offers(), wire::Offer::KEYED_IN_MEMORY,
                                                &wire::Offer::kind));
}

}  // namespace

void split_arbiter::tick() {
  name_arbiter();
  update_heed();
  std::optional<membership::split> split = members_.find_split();
  if (!split) {
    split_since_.reset();
    logged_.reset();
    return;
  }
  const time_point now = context_.now;
  if (!split_since_) split_since_ = now;
  const bool may_ask =
      split->has_oldest || now - *split_since_ >= head_start_intervals * context_.interval;
  if (may_ask && now >= next_request_) ask(std::move(split->claim));
}

bool split_arbiter::is_wanted() const {
  return std::ranges::any_of(members_.table().all() | std::views::values, gains_by_arbiter);
}

// The store logs its failures itself.
void split_arbiter::name_arbiter() {
  const wire::Member& own = members_.self().record;
  if (!own.arbiter().empty() || members_.table().size() < 2 || !members_.self().is_up()) return;
  const auto announce = [this](const std::string& id) {
    members_.update_self([&](wire::Member& record) { record.set_arbiter(id + locate_store()); });
  };
  if (!own.store_id().empty()) return announce(own.store_id());
  if (context_.now < next_identification_ || !is_wanted()) return;
  next_identification_ = time_point::max();
  store_.execute({.kind = store_request::action::identify},
                 [this, announce](const result<store_response>& response) {
                   next_identification_ = context_.now + identification_pause;
                   if (response && response->value) announce(*response->value);
                 });
}

void split_arbiter::update_heed() {
  const wire::Member& own = members_.self().record;
  if (own.arbiter().empty()) return;
  bool has_peer = false;
  bool all_agree = members_.self().is_up();
  for (const auto& [name, peer] : members_.table().all()) {
    if (peer.is_self || !peer.is_up()) continue;
    has_peer = true;
    all_agree &= peer.record.arbiter() == own.arbiter();
  }
  const bool heeds = has_peer && all_agree;
  if (heeds == own.heeds_arbiter()) return;
  members_.update_self([heeds](wire::Member& record) { record.set_heeds_arbiter(heeds); });
}

// The time counts from before the request, and ends an interval before the store's.
void split_arbiter::ask(split_claim claim) {
  const time_point start = context_.now;
  const duration time = membership::vouched_intervals * context_.interval;
  claim.time_ms = std::chrono::ceil<std::chrono::milliseconds>(time + context_.interval).count();
  const auto shared = std::make_shared<const split_claim>(std::move(claim));
  next_request_ = time_point::max();
  store_.execute({.kind = store_request::action::decide_split, .split = shared},
                 [this, shared, start, time](const result<store_response>& response) {
                   next_request_ = start + context_.interval;
                   if (response) apply(*shared, response->verdict, start + time);
                 });
}

void split_arbiter::apply(const split_claim& claim, split_verdict verdict, time_point end) {
  if (!members_.self().is_up() || members_.self().id() != claim.asker) return;
  if (std::exchange(logged_, verdict) != verdict && verdict != split_verdict::evicted) {
    context_.log.warn("split_decided",
                      {{"goes_on", verdict == split_verdict::granted ? "this half" : "the other"}});
  }
  if (verdict == split_verdict::granted) members_.win_split(claim, end);
  if (verdict == split_verdict::evicted) members_.accept_eviction();
}

}  // namespace troupe::cluster

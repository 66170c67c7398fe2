#include "actors/cluster/transport/dial_schedule.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <bit>

namespace troupe::cluster {

void dial_schedule::set_seeds(const std::vector<std::string>& addresses) {
  auto earlier = std::exchange(seeds_, {});
  for (const auto& address : addresses) seeds_[address] = earlier[address];
}

// An address that is no longer wanted loses its count of attempts.
void dial_schedule::update_addresses() {
  auto earlier = std::exchange(attempts_, {});
  const auto want = [&](const std::string& address, duration delay) {
    const auto found = earlier.find(address);
    attempts_.try_emplace(address,
                          found == earlier.end() ? attempts{context_.now + delay} : found->second);
  };
  for (const auto& [name, peer] : members_.all()) {
    if (peer.is_self || peer.link || peer.has_left()) continue;
    // The younger node goes first, so that two rarely connect to each other at the same moment.
    want(peer.record.address(),
         is_older(peer.record, members_.self().record) ? duration{0} : context_.interval);
  }
  for (const auto& [address, name] : seeds_) {
    const auto* peer = members_.find(name);
    if (peer == nullptr || (!peer->is_self && !peer->link)) want(address, duration{0});
  }
  for (const auto& [name, address] : former_.awaited()) {
    const auto* peer = members_.find(name);
    if (peer == nullptr || !peer->link) want(address, duration{0});
  }
}

std::vector<std::string> dial_schedule::take_due() {
  if (members_.self().has_left()) return {};
  update_addresses();
  std::vector<std::string> due;
  for (auto& [address, state] : attempts_) {
    if (!state.next || *state.next > context_.now) continue;
    state.next.reset();
    due.push_back(address);
  }
  return due;
}

void dial_schedule::identified(const std::string& address, const std::string& name) {
  if (const auto seed = seeds_.find(address); seed != seeds_.end()) seed->second = name;
}

bool dial_schedule::ended(const std::string& address) {
  const auto found = attempts_.find(address);
  if (found == attempts_.end()) return false;
  auto& [next, count] = found->second;
  const auto pause = resilience::exponential_backoff(
      context_.interval / 2, max_pause_intervals * context_.interval, ++count);
  next = context_.now + context_.random.between(pause / 2, pause);
  return std::has_single_bit(count) && std::countr_zero(count) % 3 == 0;  // 1, 8, 64, ...
}

bool dial_schedule::reaches_most_seeds() const {
  return 2 * std::ranges::count_if(seeds_,
                                   [&](const auto& seed) {
                                     const auto* peer = members_.find(seed.second);
                                     return peer != nullptr && peer->is_reachable();
                                   }) >
         std::ssize(seeds_);
}

bool dial_schedule::is_own_only_seed() const {
  return !seeds_.empty() && std::ranges::all_of(seeds_, [&](const auto& seed) {
    return seed.second == members_.self().name();
  });
}

}  // namespace troupe::cluster

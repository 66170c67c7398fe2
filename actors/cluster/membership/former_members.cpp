#include "actors/cluster/membership/former_members.hpp"

#include <troupe/ids.hpp>

#include <map>
#include <string>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

void former_members::recall(const remembered_members& remembered, time_point last_dial) {
  awaited_ = remembered.addresses;
  if (!remembered.is_complete || !awaited_.empty()) last_dial_ = last_dial;
}

void former_members::link_up(const wire::Member& peer, time_point now) {
  if (is_settled(now) || peer.state() != wire::Member::JOINING) return;
  newcomers_.insert(peer.name());
  forget(peer.name());
  note_absence(peer.address());
}

bool former_members::receive_view(const std::string& name) {
  if (newcomers_.contains(name)) return false;
  awaited_.clear();
  last_dial_ = time_point::min();
  return true;
}

void former_members::note_absence(const std::string& address) {
  std::erase_if(awaited_, [&](const auto& named) { return named.second == address; });
}

}  // namespace troupe::cluster

#include "actors/modules/rollouts/participants.hpp"

#include <algorithm>
#include <set>

namespace troupe::rollouts {

void merge_participants(participant_map& all, const participant_map& more) {
  for (const auto& [id, report] : more) {
    participant& known = all.try_emplace(id, report).first->second;
    known.seen = std::max(known.seen, report.seen);
    known.has_left |= report.has_left;
  }
}

// Nodes outside of a cluster may share a name, so a start succeeds only one earlier start.
node_losses losses_among(const participant_map& all, store_time since) {
  std::multiset<std::pair<std::string, store_time>> starts;
  for (const auto& [id, node] : all) starts.emplace(node.name, node.started);
  node_losses out;
  std::set<std::string> lost;
  for (const auto& [id, node] : all) {
    if (node.has_left || node.seen >= since) continue;
    const auto successor = starts.upper_bound({node.name, std::max(node.seen, node.started)});
    if (successor == starts.end() || successor->first != node.name) {
      out.unresponsive = node.name;
      continue;
    }
    out.last_restart = std::max(out.last_restart, successor->second);
    starts.erase(successor);
    if (!lost.insert(node.name).second) out.twice_lost = node.name;
  }
  return out;
}

}  // namespace troupe::rollouts

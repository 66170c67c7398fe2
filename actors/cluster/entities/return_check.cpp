#include "actors/cluster/entities/return_check.hpp"

#include <algorithm>

namespace troupe::cluster {

return_check::return_check(cluster_parts parts, const absences& witnesses,
                           const std::string& service, std::uint64_t incarnation)
    : parts_(parts), absences_(witnesses) {
  query_.set_service(service);
  query_.set_incarnation(incarnation);
  for (const provider& candidate : parts_.directory.find(service)->providers) {
    if (candidate.node->is_self || !candidate.node->is_up()) continue;
    witnesses_.try_emplace(candidate.node->record.node_id());
  }
}

void return_check::ask(const member& peer) {
  witness& known = witnesses_[peer.record.node_id()];
  if (known.has_finished || parts_.context.now < known.next_query) return;
  known.next_query = parts_.context.now + parts_.context.interval;
  query_.set_after(known.after);
  absences_.ask(peer.name(), query_);
}

// A witness that is down may be about to return as well.
std::set<std::uint64_t> return_check::ask_all() {
  std::set<std::uint64_t> present;
  for (const auto& [name, peer] : parts_.members.table().all()) {
    if (peer.is_self || peer.has_left()) continue;
    present.insert(peer.record.node_id());
    if (peer.is_reachable() && (peer.is_up() || witnesses_.contains(peer.record.node_id())))
      ask(peer);
  }
  return present;
}

return_check::verdict return_check::advance() {
  if (has_failed_) return verdict::failed;
  if (!parts_.members.self().is_up()) return verdict::open;
  const time_point now = parts_.context.now;
  if (!deadline_) deadline_ = now + max_intervals * parts_.context.interval;
  const std::set<std::uint64_t> present = ask_all();
  bool has_all = !witnesses_.empty();
  for (const auto& [id, known] : witnesses_) {
    if (!known.has_finished && !present.contains(id)) return verdict::failed;
    has_all &= known.has_finished;
  }
  if (has_all) return verdict::passed;
  return now < *deadline_ ? verdict::open : verdict::failed;
}

bool return_check::receive(const std::string& name, const wire::AbsenceReport& report) {
  const member* const peer = parts_.members.table().find(name);
  const auto found = peer != nullptr && peer->is_reachable()
                         ? witnesses_.find(peer->record.node_id())
                         : witnesses_.end();
  if (found == witnesses_.end() || found->second.has_finished ||
      report.query().incarnation() != query_.incarnation() ||
      report.query().after() != found->second.after)
    return false;
  has_failed_ |= !report.is_known() || (report.has_more() && report.keys().empty()) ||
                 report.keys_size() > absences::max_keys_in_report;
  if (has_failed_) return false;
  found->second = {.after = report.keys().empty() ? std::string() : *report.keys().rbegin(),
                   .next_query = {},
                   .has_finished = !report.has_more()};
  for (const std::uint64_t owner : report.owners()) {
    if (owner != parts_.members.self().record.node_id()) witnesses_.try_emplace(owner);
  }
  return true;
}

}  // namespace troupe::cluster

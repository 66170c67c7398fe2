#include "runtime/modules/rollouts/local_plan.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::rollouts {

result<local_rollback> local_rollback::of(plan stored) {
  local_rollback out{.version = {},
                     .left = {},
                     .rollout_id = stored.latest.id,
                     .primary_since = stored.primary_since};
  if (const result<change> ordered = roll_back(stored, {}); !ordered) return ordered.error();
  const rollout& latest = stored.latest;
  out.version = latest.is_rollback ? latest.versions.front() : stored.primary;
  out.left = latest.is_rollback ? std::vector{stored.primary} : latest.versions;
  return out;
}

bool local_rollback::has_left(const std::string& other) const {
  return std::ranges::count(left, other) > 0;
}

bool local_rollback::rejects(const rollout& latest) const {
  return latest.is_open() && std::ranges::find_first_of(left, latest.versions) != left.end();
}

bool local_rollback::is_needed(const plan& stored) const {
  return has_left(stored.primary) || rejects(stored.latest);
}

bool local_rollback::concerns(const plan& stored) const {
  return stored.latest.id == rollout_id ||
         (has_left(stored.primary) && stored.primary_since == primary_since);
}

// As the previous version, the one that is left answers until the other is loaded.
plan local_rollback::apply(plan stored) const {
  if (rejects(stored.latest)) stored.latest.phase = rollout_phase::rolled_back;
  if (has_left(stored.primary)) stored.previous = std::exchange(stored.primary, version);
  std::ranges::copy(left, std::back_inserter(stored.withdrawn));
  return stored;
}

std::string local_rollback::text(const std::string& service, bool is_durable) const {
  return concat({service, " is rolled back from ", join(left, ", "), " to ", version,
                 " on this node alone, until the store has a rollback too",
                 is_durable ? "" : " or the node restarts"});
}

std::string_view local_rollback::progress(const std::string& serving,
                                          const service_report& own) const {
  if (!has_left(serving)) return "done";
  const auto target = own.versions.find(version);
  const bool is_loading =
      target != own.versions.end() && target->second.state == version_state::loading;
  return is_loading ? "loading" : "failed";
}

bool have_members_reported(const cluster_view& cluster, const node_reports& others,
                           const std::string& service) {
  return std::ranges::all_of(cluster.members, [&](const cluster_member& member) {
    const auto is_its_report = [&](const auto& node) {
      return node.second.name == member.name && node.second.services.contains(service);
    };
    return member.name == cluster.self || member.state != member_state::up ||
           std::ranges::count(member.services, service) == 0 ||
           std::ranges::any_of(others, is_its_report);
  });
}

}  // namespace troupe::rollouts

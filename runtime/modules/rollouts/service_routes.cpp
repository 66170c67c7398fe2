// The part of `versioned_service` that finds the versions which can take calls, here and on other nodes.

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "messages/versions.hpp"
#include "runtime/modules/rollouts/versioned_service.hpp"

namespace troupe::rollouts {
namespace {

constexpr duration offer_echo =
    std::chrono::seconds(2);  // Other nodes may still call what was offered to them.

std::vector<std::string> offered_versions(const cluster_view& view, const std::string& prefix) {
  std::vector<std::string> out;
  for (const cluster_member& member : view.members) {
    if (member.name == view.self || member.state != member_state::up) continue;
    for (const std::string& service : member.services) {
      if (service.starts_with(prefix) && is_version_name(service.substr(prefix.size())))
        out.push_back(service.substr(prefix.size()));
    }
  }
  return out;
}

std::vector<slot_ptr> choices_for_best(const version_routes& routes, const plan& current) {
  std::vector<slot_ptr> out{routes.primary};
  for (const auto& [version, slot] : routes.ready) {
    const bool is_doubted =
        (current.latest.is_open() && std::ranges::count(current.latest.versions, version) > 0) ||
        std::ranges::count(current.withdrawn, version) > 0;
    if (slot->quality && slot != routes.primary && !is_doubted) out.push_back(slot);
  }
  std::ranges::stable_sort(out, std::greater(),
                           [](const slot_ptr& slot) { return slot->quality.value_or(0); });
  return out;
}

}  // namespace

slot_ptr versioned_service::with_series(version_slot slot) const {
  auto shared = std::make_shared<const version_slot>(std::move(slot));
  for (const char* prefix : {"troupe_version_", "troupe_variant_"})
    deps_.series->keep_for(shared, prefix, {{"service", deps_.name}, {"version", shared->version}});
  return shared;
}

// Other nodes reach a version of the program as the service "pricing@2.0".
void versioned_service::offer(const std::string& version, entry& target, time_point now) const {
  const detail::group_observer& cluster = *deps_.root->environment().observer;
  const bool is_offered = target.main.serves() && !target.model && !target.is_removed &&
                          deps_.client && cluster.service_added &&
                          deps_.definition.codecs.is_serializable();
  if (std::exchange(target.is_offered, is_offered) == is_offered) return;
  const std::string path = concat({"services/", deps_.name, "@", version});
  target.called_until = is_offered ? time_point() : now + offer_echo;
  if (!is_offered) return cluster.member_removed(path);
  cluster.service_added(path, *target.definition, target.main.actors.client);
}

void versioned_service::add_remote_versions(version_routes& routes) {
  const detail::group_observer& cluster = *deps_.root->environment().observer;
  if (!cluster.view || !deps_.client || !deps_.definition.codecs.is_serializable()) return;
  const std::string prefix = deps_.name + '@';
  for (const std::string& version : offered_versions(cluster.view(), prefix)) {
    if (routes.ready.contains(version)) continue;
    slot_ptr& slot = remote_[version];
    if (!slot) {
      slot =
          with_series({.version = version,
                       .client = cluster.remote_client(prefix + version, deps_.definition.codecs),
                       .figures = router_->split().figures_of(version)});
    }
    routes.ready.emplace(version, slot);
  }
  std::erase_if(remote_, [&](const auto& each) { return !routes.ready.contains(each.first); });
}

version_routes versioned_service::routes_for(const plan& current) {
  version_routes routes;
  for (const auto& [version, each] : versions_) {
    if (each.main.serves()) routes.ready.emplace(version, each.main.slot);
  }
  add_remote_versions(routes);
  const auto find = [&](const std::string& version) {
    const auto found = routes.ready.find(version);
    return found == routes.ready.end() ? nullptr : found->second;
  };
  for (const std::string& version : {first_, current.previous, current.primary}) {
    if (slot_ptr slot = find(version)) routes.primary = std::move(slot);
  }
  const rollout& latest = current.latest;
  for (const std::string& version : latest.versions) {
    const auto own = versions_.find(version);
    const bool needs_shadow = latest.options.kind == rollout_kind::shadow && own != versions_.end();
    routes.candidates.push_back(needs_shadow ? own->second.shadow.slot : find(version));
  }
  if (routes.primary->version != current.primary ||
      std::ranges::count(routes.candidates, nullptr) > 0)
    routes.candidates.clear();
  routes.choices = choices_for_best(routes, current);
  return routes;
}

}  // namespace troupe::rollouts

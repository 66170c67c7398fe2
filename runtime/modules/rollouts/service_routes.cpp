// The part of `versioned_service` that finds the versions which can take calls, here and on other nodes.

#include <algorithm>
#include <utility>

#include "runtime/modules/rollouts/version_metrics.hpp"
#include "runtime/modules/rollouts/versioned_service.hpp"

namespace troupe::rollouts {
namespace {

constexpr duration offer_echo =
    std::chrono::seconds(2);  // Other nodes may still call what was offered to them.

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

std::vector<slot_ptr> lasting_slots(const version_routes& routes, const plan& current) {
  std::vector<slot_ptr> out;
  if (current.latest.splits() && current.latest.options.kind != rollout_kind::shadow)
    out = routes.candidates;
  out.push_back(routes.primary);
  const auto previous = routes.ready.find(current.previous);
  if (previous != routes.ready.end() &&
      std::ranges::count(current.withdrawn, current.previous) == 0)
    out.push_back(previous->second);
  return out;
}

// A version that "best" may choose gets traffic too. A shadow's responses reach no caller.
std::vector<slot_ptr> slots_for_guests(const version_routes& routes, const plan& current,
                                       const std::vector<std::string>& public_versions) {
  std::vector<slot_ptr> out = routes.choices;
  if (current.latest.splits() && current.latest.options.kind != rollout_kind::shadow)
    out.insert(out.end(), routes.candidates.begin(), routes.candidates.end());
  for (const auto& [version, slot] : routes.ready) {
    if (std::ranges::contains(public_versions, version)) out.push_back(slot);
  }
  return out;
}

}  // namespace

slot_ptr versioned_service::with_series(version_slot slot) const {
  auto shared = std::make_shared<const version_slot>(std::move(slot));
  for (const char* prefix : {"troupe_version_", "troupe_variant_"})
    deps_.series->keep_for(shared, prefix, {{"service", name()}, {"version", shared->version}});
  return shared;
}

// Each node loads the models itself, so it offers only the versions of the program.
void versioned_service::offer(const std::string& version, entry& target, time_point now) const {
  const bool is_due =
      target.main.serves() && target.main.workers && !target.model && !target.is_removed;
  if (is_due == target.is_offered) return;
  target.is_offered = is_due && deps_.service->offer(*target.main.workers);
  target.called_until = is_due ? time_point() : now + offer_echo;
  if (!is_due) deps_.service->withdraw(version);
}

// Its breaker would stay open for ever, and raise alerts. The pause lets its last outcomes arrive.
void versioned_service::reset_idle_breaker(const std::string& version, entry& target,
                                           const plan& current, time_point now) const {
  if (!target.main.workers) return;
  const bool gets_calls = version == serving_ || percent_of(current, version) > 0;
  if (gets_calls || (target.last_busy && target.main.workers->open_requests() > 0))
    target.last_busy = now;
  if (!target.last_busy || now - *target.last_busy < offer_echo) return;
  target.last_busy.reset();
  deps_.service->reset_breaker(*target.main.workers);
}

void versioned_service::announce_contents(const version_routes& routes) {
  if (!content_watcher_) return;
  std::vector<detail::loaded_content> contents;
  for (const auto& [version, each] : versions_) {
    std::string id = file_sets::content_id_of(each.contents);
    if (id.empty()) continue;
    const slot_ptr& slot = each.main.slot;
    const bool takes_calls =
        slot && (slot == routes.primary || std::ranges::count(routes.candidates, slot) > 0);
    contents.push_back({.version = version,
                        .id = std::move(id),
                        .takes_calls = takes_calls,
                        .files = each.main.failure.empty() ? each.files : detail::version_files{}});
  }
  if (std::exchange(announced_, contents) != contents) content_watcher_(contents);
}

void versioned_service::add_remote_versions(version_routes& routes) {
  for (const std::string& version : deps_.service->offered_versions()) {
    if (routes.ready.contains(version)) continue;
    slot_ptr& slot = remote_[version];
    if (!slot) {
      slot = with_series({.version = version,
                          .workers = deps_.service->remote_version(version),
                          .figures = router_->split().figures_of(version)});
    }
    routes.ready.emplace(version, slot);
  }
  std::erase_if(remote_, [&](const auto& each) { return !routes.ready.contains(each.first); });
}

version_routes versioned_service::routes_for(const plan& current) {
  version_routes routes{last_resort()};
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
  if (routes.primary->version != current.primary || latest.is_paused ||
      std::ranges::count(routes.candidates, nullptr) > 0)
    routes.candidates.clear();
  routes.choices = choices_for_best(routes, current);
  routes.lasting = lasting_slots(routes, current);
  routes.open_to_guests = slots_for_guests(
      routes, current,
      deps_.service ? deps_.service->options().public_versions : std::vector<std::string>());
  return routes;
}

}  // namespace troupe::rollouts

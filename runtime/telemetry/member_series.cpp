#include "runtime/telemetry/member_series.hpp"

#include <algorithm>
#include <array>
#include <set>

#include "runtime/telemetry/open_metrics.hpp"

namespace troupe::telemetry {
namespace {

/// The label that names the member in the series of a family. It is empty if they belong to none.
std::string_view member_label_of(std::string_view family) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 9> labels{
      {{"troupe_service_", "service"},
       {"troupe_worker_", "service"},
       {"troupe_interceptor_", "target"},
       {"troupe_validator_", "target"},
       {"troupe_router_", "router"},
       {"troupe_breaker_", "dependency"},
       {"troupe_objective_", "objective"},
       {"troupe_lost_messages_", "receiver"},
       {"troupe_task_", "task"}}};
  for (const auto& [prefix, label] : labels) {
    if (family.starts_with(prefix)) return label;
  }
  return {};
}

}  // namespace

void member_series::claim(const std::string& name, std::weak_ptr<const void> user, time_point now) {
  const std::lock_guard hold(lock_);
  usage& use = names_[name];
  std::erase_if(use.users, [](const auto& earlier) { return earlier.expired(); });
  use.users.push_back(std::move(user));
  use.last_seen = now;
}

void member_series::add_user(const std::string& name, std::weak_ptr<const void> user) {
  const std::lock_guard hold(lock_);
  if (const auto found = names_.find(name); found != names_.end())
    found->second.users.push_back(std::move(user));
}

void member_series::sweep(time_point now) {
  const std::lock_guard hold(lock_);
  if (now < next_sweep_) return;
  next_sweep_ = now + std::chrono::seconds(1);
  std::set<std::string> unused;
  for (auto& [name, use] : names_) {
    std::erase_if(use.users, [](const auto& user) { return user.expired(); });
    if (!use.users.empty()) use.last_seen = now;
    if (now - use.last_seen >= grace_time) unused.insert(name);
  }
  if (unused.empty()) return;
  for (const std::string& name : unused) names_.erase(name);
  registry_->exemplars().remove(unused);
  registry_->remove_series_if([&](const std::string& family, const metrics::label_list& labels) {
    const auto member =
        std::ranges::find(labels, member_label_of(family), &prometheus::ClientMetric::Label::name);
    return member != labels.end() && unused.contains(member->value);
  });
}

}  // namespace troupe::telemetry

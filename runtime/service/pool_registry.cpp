#include "runtime/service/pool_registry.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>
#include <stdexcept>

#include "runtime/service/worker_pool.hpp"

namespace troupe::detail {
namespace {

bool has_pool_ended(const pool_registry::entry& listed) { return listed.lifetime.expired(); }

std::string with_remark(const std::string& line, std::string_view remark) {
  return remark.empty() ? line : concat({line, " (", remark, ")"});
}

// For a service without a pool, which `add` rejects if it has bounds at the start.
std::string with_advice(std::string_view obstacle, const worker_counts& wanted) {
  return concat(
      {obstacle, wanted.max_workers > 0 ? "; remove max_workers, or the next start fails" : ""});
}

// A key at the start has replaced the program's own number.
std::string_view obstacle_in(const worker_counts& at_start, const worker_counts& wanted) {
  const bool is_removed = at_start.workers > 0 && wanted.workers == 0 && wanted.min_workers == 0;
  return is_removed ? "give a number to change it while the node runs" : "";
}

void report_counts(const std::vector<std::string>& changes, const std::string& obstacle,
                   bool is_running, reload_report& report) {
  const std::string remark =
      !is_running && obstacle.empty() ? "no such service runs yet" : obstacle;
  std::vector<std::string>& lines = obstacle.empty() ? report.changed : report.needs_restart;
  for (const std::string& line : changes) lines.push_back(with_remark(line, remark));
}

}  // namespace

void pool_registry::add(entry added, const module_parts& node) {
  const result<worker_counts> at_start = worker_counts_of(node.settings.services, added.service);
  if (!at_start) throw std::invalid_argument(at_start.error().text);
  const std::lock_guard hold(lock_);
  pruner_.prune(entries_, has_pool_ended);
  const auto reloaded = reloaded_.find(added.service);
  const worker_counts counts = reloaded == reloaded_.end() ? *at_start : reloaded->second;
  const auto pool = added.pool.lock();
  const result<worker_counts> in_force = override_counts(added.own, pool ? counts : *at_start);
  if (!in_force)
    throw std::invalid_argument(concat({"services.", added.service, ": ", in_force.error().text}));
  if (pool) {
    pool->configure(*in_force);
  } else if (in_force->max_workers > 0) {
    throw std::invalid_argument(
        concat({"services.", added.service, ".max_workers: ", added.obstacle, "; remove it"}));
  } else {
    for (const std::string& line : describe_changes(added.service, *at_start, counts))
      node.log.warn("restart_needed",
                    {{"setting", with_remark(line, with_advice(added.obstacle, counts))}});
  }
  entries_.push_back(std::move(added));
}

void pool_registry::resize(const std::vector<service_setting>& at_start,
                           const std::vector<service_setting>& wanted, reload_report& report) {
  const std::lock_guard hold(lock_);
  std::erase_if(entries_, has_pool_ended);
  std::set<std::string> services;
  for (const service_setting& setting : at_start) services.insert(setting.service);
  for (const service_setting& setting : wanted) services.insert(setting.service);
  for (const auto& [service, counts] : reloaded_) services.insert(service);
  for (const std::string& service : services) {
    if (const result<worker_counts> first = worker_counts_of(at_start, service)) {
      resize_service(service, *first, *worker_counts_of(wanted, service), report);
    } else {
      report.needs_restart.push_back(first.error().text);
    }
  }
}

void pool_registry::resize_service(const std::string& service, const worker_counts& at_start,
                                   const worker_counts& wanted, reload_report& report) {
  worker_counts& current = reloaded_.try_emplace(service, at_start).first->second;
  if (current == wanted) return;
  std::string obstacle(obstacle_in(at_start, wanted));
  std::vector<std::pair<std::shared_ptr<worker_pool>, worker_counts>> pools;
  for (const entry& listed : entries_) {
    if (listed.service != service) continue;
    if (!listed.obstacle.empty()) obstacle = with_advice(listed.obstacle, wanted);
    const result<worker_counts> counts = override_counts(listed.own, wanted);
    if (!counts) {
      obstacle = concat({counts.error().text, ", or the next start fails"});
    } else if (auto pool = listed.pool.lock()) {
      pools.emplace_back(std::move(pool), *counts);
    }
  }
  report_counts(describe_changes(service, current, wanted), obstacle, !pools.empty(), report);
  if (!obstacle.empty()) return;
  current = wanted;
  for (const auto& [pool, counts] : pools) pool->configure(counts);
}

}  // namespace troupe::detail

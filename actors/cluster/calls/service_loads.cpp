#include "actors/cluster/calls/service_loads.hpp"

#include <algorithm>
#include <limits>

namespace troupe::cluster {
namespace {

void apply_report(const wire::ServiceLoad& report, service_loads::estimate& load) {
  load.workers = report.workers();
  load.is_failing = report.failing();
  load.other_calls = report.calls() - std::min(report.calls(), load.own_calls);
}

}  // namespace

double service_loads::estimate::calls_per_worker() const {
  if (workers == 0) return std::numeric_limits<double>::infinity();
  return (static_cast<double>(own_calls) + other_calls) / workers;
}

void service_loads::record_report(const std::string& name, const std::string& service,
                                  const wire::ServiceLoad& report) {
  if (directory_.find(service) != nullptr) apply_report(report, estimates_[name][service]);
}

void service_loads::record_start(const std::string& name, const std::string& service) {
  ++estimates_[name][service].own_calls;
}

void service_loads::record_end(const std::string& name, const std::string& service) {
  --estimates_.at(name).at(service).own_calls;
}

void service_loads::prune(member_table& members) {
  for (auto& [name, services] : estimates_) {
    const auto peer = members.all().find(name);
    const bool has_link = peer != members.all().end() && peer->second.link;
    std::erase_if(services, [&](const auto& named) {
      return named.second.own_calls == 0 && (!has_link || directory_.find(named.first) == nullptr);
    });
  }
  std::erase_if(estimates_, [](const auto& named) { return named.second.empty(); });
}

service_loads::estimate service_loads::of(const provider& candidate) const {
  const std::string& service = candidate.offer->service();
  estimate load;
  if (const auto peer = estimates_.find(candidate.node->name()); peer != estimates_.end()) {
    if (const auto found = peer->second.find(service); found != peer->second.end())
      load = found->second;
  }
  if (candidate.node->is_self) apply_report(local_.load_of(service), load);
  return load;
}

}  // namespace troupe::cluster

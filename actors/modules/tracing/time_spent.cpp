#include "actors/modules/tracing/time_spent.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/modules/tracing/waterfall.hpp"

namespace troupe::tracing {
namespace {

constexpr std::size_t max_named_sites = 5;

std::string site_text(const site& where) {
  if (where.kind == site_kind::work) return std::string(where.at.service);
  if (where.kind == site_kind::queue) return concat({"the queue of ", where.at.service});
  if (where.kind == site_kind::work_or_link)
    return concat({where.caller.service, " or its link to ", where.at.service});
  return concat({"between ", where.caller.service, " and ", where.at.service});
}

}  // namespace

std::vector<time_spent> largest_times(const visit_log& log) {
  double requests = 0;
  for (const traced_request& each : log.current_requests()) requests += each.weight;
  double total_ms = 0;
  for (const auto& [where, ms] : log.critical_ms()) total_ms += ms;
  std::vector<time_spent> out;
  for (const auto& [where, ms] : log.critical_ms()) {
    if (ms > total_ms / 100) out.push_back({site_text(where), ms / total_ms, ms / requests});
  }
  std::ranges::stable_sort(out, std::greater{}, &time_spent::ratio);
  out.resize(std::min(out.size(), max_named_sites));
  return out;
}

void describe_baseline(const visit_log& log, root_cause& out) {
  std::vector<std::string> unknown;
  for (const auto& [service, lead] : log.baseline_leads()) {
    if (lead <= 0) unknown.emplace_back(service);
  }
  const std::size_t given_traces = log.requests().size() - out.traces;
  if (unknown.size() == log.baseline_leads().size()) {
    if (out.traces == 0) return;
    out.comparison =
        concat({given_traces == 0 ? "There is no healthy period to compare with"
                                  : "The baseline has too few calls of these operations",
                ", so what was slow all the time does not stand out."});
    return;
  }
  out.baseline_traces = given_traces;
  if (unknown.size() > max_named_sites) {
    unknown.resize(max_named_sites);
    unknown.back().append(" and others");
  }
  out.comparison = concat(
      {"Compared with a baseline of ", count_text(static_cast<double>(given_traces)), " traces",
       unknown.empty() ? "" : ", which lacks operations of ", join(unknown, ", "), "."});
}

}  // namespace troupe::tracing

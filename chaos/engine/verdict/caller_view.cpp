#include "chaos/engine/verdict/caller_view.hpp"

#include <set>
#include <span>

namespace troupe::chaos {
namespace {

constexpr duration probe_margin = std::chrono::seconds(1);

// What clients do is no reason for a node to become unready.
bool harms_node(const scenario& played, const event_record& event) {
  using kind = event_record::event_kind;
  if (event.kind != kind::fault)
    return event.kind == kind::node_down || event.kind == kind::node_stopping;
  return std::ranges::none_of(played.faults, [&](const fault_plan& plan) {
    return plan.name == event.text &&
           (plan.family->name == "overload" || plan.family->name == "impatient_caller");
  });
}

}  // namespace

caller_view::caller_view(const scenario& run, const run_history& recorded, const run_phases& times)
    : played(run), history(recorded), phases(times) {
  using kind = event_record::event_kind;
  for (const readiness_record& probe : history.readiness) probes_[probe.node].push_back(probe);
  std::set<std::string> without_effect;
  for (const event_record& event : history.events) {
    if (event.time < phases.disturbed || event.time > phases.end) continue;
    if (harms_node(played, event)) first_harm_.try_emplace(event.node, event.time);
    switch (event.kind) {
      case kind::fault_on:
        without_effect.insert(event.text);
        faults_ = time_span{faults_ ? faults_->begin : event.time, phases.healed};
        break;
      case kind::fault_off: faults_ = time_span{fault_span().begin, event.time}; break;
      case kind::fault:
        if (without_effect.erase(event.text) == 0) continue;
        break;
      case kind::node_up:
      case kind::node_down: break;
      default: continue;
    }
    changes_.push_back(event.time);
  }
  std::ranges::sort(changes_);
}

request_list caller_view::innocents(time_span span) const {
  request_list found;
  for (const request_record& request : history.requests) {
    if (request.impatient || request.poisoned || request.excused) continue;
    if (span.contains(request.intended) && !is_misdirected(request)) found.push_back(&request);
  }
  return found;
}

bool caller_view::is_misdirected(const request_record& request) const {
  const auto harm = first_harm_.find(request.node);
  if (harm == first_harm_.end() || harm->second > request.deadline + probe_margin) return false;
  return probes_.contains(request.node) && !was_ready(request.node, request) &&
         std::ranges::any_of(probes_,
                             [&](const auto& other) { return was_ready(other.first, request); });
}

bool caller_view::was_ready(std::uint32_t node, const request_record& request) const {
  if (!probes_.contains(node)) return false;
  const std::vector<readiness_record>& probes = probes_.at(node);
  const auto first = std::ranges::lower_bound(probes, request.intended - probe_margin, {},
                                              &readiness_record::time);
  const auto last = std::ranges::upper_bound(probes, request.deadline + probe_margin, {},
                                             &readiness_record::time);
  return first != last && std::ranges::all_of(first, last, &readiness_record::ready);
}

bool caller_view::ends_ready(std::uint32_t node) const {
  if (!probes_.contains(node)) return true;
  const std::span probes(probes_.at(node));
  return std::ranges::any_of(probes.last(std::min<std::size_t>(probes.size(), 3)),
                             &readiness_record::ready);
}

bool caller_view::is_in_grace(const request_record& request) const {
  const duration grace = played.callers.grace;
  const auto change = std::ranges::upper_bound(changes_, request.intended - grace);
  return change != changes_.end() && time_span{*change, *change + grace}.overlaps(request);
}

double caller_view::capacity_in(time_span span) const {
  const double fraction = faults_ ? played.callers.capacity_left : 1;
  return played.callers.capacity * fraction *
         std::chrono::duration<double>(span.end - span.begin).count();
}

bool caller_view::lacks_capacity() const {
  if (faults_ && played.callers.capacity_left == 0) return true;
  return played.callers.capacity > 0 &&
         static_cast<double>(innocents(fault_span()).size()) > capacity_in(fault_span());
}

}  // namespace troupe::chaos

#pragma once

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

/// From `begin` to just before `end`.
struct time_span {
  time_point begin;
  time_point end;

  [[nodiscard]] bool contains(time_point time) const { return begin <= time && time < end; }
  /// Whether it has a moment between the request's start and its deadline.
  [[nodiscard]] bool overlaps(const request_record& request) const {
    return begin < end && request.intended < end && request.deadline >= begin;
  }
};

using request_list = std::vector<const request_record*>;

/// Says which requests of a run had a right to succeed. It refers to its arguments.
class caller_view {
 public:
  caller_view(const scenario& run, const run_history& recorded, const run_phases& times);

  /// Those that began in this span and are not at fault themselves, and that a load balancer would not have sent to
  /// another node because theirs was harmed and not ready.
  [[nodiscard]] request_list innocents(time_span span = {time_point::min(),
                                                         time_point::max()}) const;
  /// Whether the node said so at each probe from a second before the request to a second after its deadline.
  [[nodiscard]] bool was_ready(std::uint32_t node, const request_record& request) const;
  /// Whether it said so at one of its last three probes, or had none.
  [[nodiscard]] bool ends_ready(std::uint32_t node) const;
  /// Whether the request was open in the `grace` after a change.
  [[nodiscard]] bool is_in_grace(const request_record& request) const;
  /// From the begin of the first fault to the end of the last; without faults, the disturbed phase.
  [[nodiscard]] time_span fault_span() const {
    return faults_.value_or(time_span{phases.disturbed, phases.healed});
  }
  /// How many requests the capacity that is left can serve in this span.
  [[nodiscard]] double capacity_in(time_span span) const;
  /// Whether more requests came in `fault_span` than the nodes could serve.
  [[nodiscard]] bool lacks_capacity() const;

  const scenario& played;
  const run_history& history;
  const run_phases& phases;

 private:
  [[nodiscard]] bool is_misdirected(const request_record& request) const;

  std::map<std::uint32_t, std::vector<readiness_record>> probes_;  // by node
  std::vector<time_point> changes_;                                // sorted
  std::map<std::uint32_t, time_point> first_harm_;  // by node: the effect of a fault, or its end
  std::optional<time_span> faults_;
};

}  // namespace troupe::chaos

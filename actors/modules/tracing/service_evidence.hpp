#pragma once

#include <troupe/tracing.hpp>

#include <map>

#include "actors/modules/tracing/changes.hpp"

namespace troupe::tracing {

/// The order among suspects, from the last to the first.
enum class suspect_rank : std::uint8_t {
  no_cause,
  harmless_slowness,
  hidden_failures,  // Retries or fallbacks have kept them from the requests.
  steady_failures,
  slow_requests,  // or a brief burst of failures
  lost_member,
  new_failures
};

/// All that belongs to one service, and the sentence that says so.
struct service_evidence {
  /// With `is_of_caller`, this is the caller of the link that has changed. A brief slowdown makes it no cause.
  void add(const change& found, bool is_of_caller);
  /// Counts its harm, but says nothing about this service.
  void add_follower(const change& found);

  [[nodiscard]] duration since() const;
  /// The traces to whose time it has added a fifth, whatever their weights.
  [[nodiscard]] std::ptrdiff_t slow_traces() const;
  [[nodiscard]] suspect_rank weigh() const;
  /// The order within one `suspect_rank`.
  [[nodiscard]] double score() const;
  [[nodiscard]] suspect describe(std::string_view service, bool is_first) const;

  struct attribution {
    const noted_origin* origin = nullptr;
    bool is_of_caller = false;
  };

  bool is_cause = false;
  std::vector<const change*> changes = {};
  std::vector<attribution> attributions = {};
  origin_list followers = {};  // failures at its callers
  /// By trace: its weight, and the part of its time that this service has added.
  std::map<std::size_t, std::pair<double, double>> delays = {};
  bool has_new_failures = false;  // that last
  double strength = 0;            // of all its changes
  const change* largest_slowdown = nullptr;
  std::string lost_node = {};
  std::string loss = {};    // what has become of that
  bool was_in_use = false;  // at the time of the traces
  duration loss_time{0};
  std::vector<std::string> remarks = {};
};

}  // namespace troupe::tracing

#pragma once

#include <deque>
#include <map>
#include <vector>

#include "actors/modules/tracing/origins.hpp"

namespace troupe::tracing {

/// What one request has met at one site.
struct visit {
  std::uint32_t trace = 0;  // its position among the traces
  float spent_ms = 0;
  float slowdown =
      0;  // how often the time of a fast request has doubled; `not_timed` if no span has succeeded
  float waited = 0;  // the part of the request's time in which it waited for nothing else
  const noted_origin* delay = nullptr;  // set from `min_slowdown` on
  const noted_origin* failure = nullptr;
};
using visit_list = std::deque<visit>;
using site_entries = std::vector<const std::pair<const site, visit_list>*>;

inline constexpr float not_timed = -64;
inline constexpr float min_slowdown = 1;

struct traced_request {
  duration start{0};
  double weight = 1;
};

/// The visits of all requests, by site and in the order of the traces. It must not outlive the `usual_calls`.
/// The healthy traces of a baseline come first among the requests, and their visits stand apart.
class visit_log {
 public:
  visit_log(const trace_sequence& traces, const trace_sequence& healthy, const usual_calls& usual);
  visit_log(const visit_log&) = delete;
  visit_log& operator=(const visit_log&) = delete;

  [[nodiscard]] const std::vector<traced_request>& requests() const { return requests_; }
  [[nodiscard]] const std::map<site, visit_list>& sites() const { return sites_; }
  [[nodiscard]] std::span<const traced_request> current_requests() const {
    return std::span(requests_).subspan(healthy_requests_);
  }
  /// Those of the baseline with the same services, and with the nodes of `where` if the baseline knows them.
  [[nodiscard]] site_entries healthy_sites(const site& where) const;
  /// Null unless the baseline has exactly this site.
  [[nodiscard]] const visit_list* healthy_visits(const site& where) const;
  /// The weighted time on critical paths, by `site::of_services`.
  [[nodiscard]] const std::map<site, double>& critical_ms() const { return critical_ms_; }
  /// By service, the spans of operations with a baseline minus those without.
  [[nodiscard]] const std::map<std::string_view, std::ptrdiff_t>& baseline_leads() const {
    return baseline_leads_;
  }
  /// The sites at it and the links from it. It may also be only a service, or only a node.
  [[nodiscard]] const site_entries& sites_around(const instance& end) const;
  [[nodiscard]] const origin_list& failures() const { return failures_; }

 private:
  void add(const trace_tree& tree, const expectations& expected);

  origin_notes notes_;
  std::vector<traced_request> requests_;
  std::map<site, visit_list> sites_;
  std::map<instance, site_entries> sites_around_;
  origin_list failures_;
  std::map<site, double> critical_ms_;
  std::map<std::string_view, std::ptrdiff_t> baseline_leads_;
  std::size_t healthy_requests_ = 0;
  std::map<site, visit_list> healthy_;
  std::map<site, site_entries> healthy_by_services_;
};

}  // namespace troupe::tracing

#pragma once

#include <memory>

#include "actors/apps/detection/base/feature.hpp"
#include "actors/apps/detection/features/count_window.hpp"
#include "actors/apps/detection/network/network_past.hpp"

namespace troupe::detection {

/// From this `pair_steady_ratio` on, a pair has a rhythm.
inline constexpr float min_steady_ratio = 0.7F;
/// A target with no more clients than this is rare.
inline constexpr float max_rare_clients = 3;

/// Whether the flow is an exchange that is short and small enough for a failed login.
[[nodiscard]] bool is_short_session(const flow_record& record, const feature_row& row);

/// The past of one source with one port of one target. It sets the features of the group `pair`.
class pair_history {
 public:
  /// `source_hours` counts the earlier hours in which the source was active.
  void measure(const flow_record& record, feature_row& row, float source_hours);
  /// Keeps the logins of this hour out of what is usual.
  void mark_suspect() {
    if (details_) details_->hour.is_suspect = true;
  }

  void keep(past_facts& facts);

  [[nodiscard]] float flows() const { return flows_; }
  [[nodiscard]] bool has_succeeded() const { return outcomes_ > failures_; }

 private:
  static constexpr std::size_t kept_flows = 16;
  struct logins {
    float sessions = 0, rejected = 0, max_rejected = 0;
  };
  // Most pairs of a flood or scan have one flow without an exchange, and do without this.
  struct details {
    std::array<traffic_time, kept_flows> starts{};  // ascending
    std::array<float, kept_flows> sizes{};
    std::size_t count = 0;
    float measured = 0, steady = 0;
    count_window<logins, 3600> hour;
    usual_count usual_sessions, usual_rejected;
  };

  [[nodiscard]] bool was_counted(traffic_time start);
  void remember(traffic_time start, float size);
  void measure_rhythm(feature_row& row);
  void measure_logins(const flow_record& record, feature_row& row);

  traffic_time first_seen_ = traffic_time::max();
  traffic_time replayed_until_ = traffic_time::min();  // the latest start that was restored
  float first_size_ = missing;
  float flows_ = 0;
  float outcomes_ = 0;
  float failures_ = 0;
  std::unique_ptr<details> details_;
};

}  // namespace troupe::detection

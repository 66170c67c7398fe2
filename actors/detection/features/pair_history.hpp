#pragma once

#include <memory>

#include "actors/detection/base/feature.hpp"
#include "actors/detection/features/count_window.hpp"

namespace troupe::detection {

/// The past of one source with one port of one target. It sets the features of the group `pair`.
class pair_history {
 public:
  void measure(const flow_record& record, feature_row& row);

  [[nodiscard]] float flows() const { return flows_; }
  [[nodiscard]] bool has_succeeded() const { return outcomes_ > failures_; }

 private:
  static constexpr std::size_t kept_flows = 16;
  struct logins {
    float sessions = 0, rejected = 0;
  };
  // Most pairs of a flood or scan have one flow without an exchange, and do without this.
  struct details {
    std::array<traffic_time, kept_flows> starts{};  // ascending
    std::array<float, kept_flows> sizes{};
    std::size_t count = 0;
    float measured = 0, steady = 0;
    count_window<logins, 3600> hour;
    usual_count usual_sessions;
  };

  void remember(traffic_time start, float size);
  void measure_rhythm(feature_row& row);
  void measure_logins(const flow_record& record, feature_row& row);

  traffic_time first_seen_ = traffic_time::max();
  float first_size_ = missing;
  float flows_ = 0;
  float outcomes_ = 0;
  float failures_ = 0;
  std::unique_ptr<details> details_;
};

}  // namespace troupe::detection

#pragma once

#include "actors/apps/detection/base/feature.hpp"
#include "actors/apps/detection/base/host_table.hpp"
#include "actors/apps/detection/features/count_window.hpp"
#include "actors/apps/detection/network/network_past.hpp"

namespace troupe::detection {

inline constexpr std::uint16_t kerberos_port = 88;

/// Whether the target is outside. A network with public addresses may not have been declared as the home.
[[nodiscard]] inline bool has_outer_target(float is_inner, float is_inbound) {
  return is_inner != 1 && is_inbound != 1;
}

/// Sets the features of the group `behaviour`, except those of DNS clients. Most flows touch none of its tables.
class behaviour_history {
 public:
  explicit behaviour_history(std::size_t capacity)
      : sweeps_(capacity),
        directories_(capacity),
        stalls_(capacity),
        echoes_(capacity),
        connections_(capacity),
        admin_paths_(capacity),
        admins_(capacity),
        uploads_(capacity) {}

  /// The row has all other features. `source_hours` counts the earlier hours in which the source was active.
  /// `is_restored` says that the pair is older than its `pair_age`.
  void measure(const flow_record& record, feature_row& row, float source_hours, bool is_restored);
  void keep(const address& host, past_facts& facts);
  void keep(const flow_key& path, past_facts& facts);
  /// Format 1 does not say which paths are those of administration, so their ports tell.
  void restore_by_port(const flow_key& path);
  void forget(const host_filter& hosts);
  [[nodiscard]] std::uint64_t evicted() const;

 private:
  struct new_hosts {
    float open = 0, logins = 0, retried = 0, rejecting = 0;
  };
  struct directory_logins {
    float sessions = 0, denied = 0;
  };
  struct echoes {
    float bytes = 0, odd = 0;
  };
  struct connection {
    traffic_time first_seen = traffic_time::max();
    float polls = 0, parts = 0, steady_parts = 0, packet_bytes = missing;
  };
  // A mean would forget a nightly backup by the next night.
  struct hourly_peak {
    void add(traffic_time time, float amount, float& sum, float& earlier_peak);

    count_window<float, 3600> hour;
    float peak = 0;
  };

  void measure_sweep(const flow_record& record, feature_row& row);
  void measure_directory(const flow_record& record, feature_row& row);
  void measure_stall(const flow_record& record, feature_row& row);
  void measure_echoes(const flow_record& record, feature_row& row);
  void measure_connection(const flow_record& record, feature_row& row);
  void measure_admin_path(const flow_record& record, feature_row& row);
  void measure_upload(const flow_record& record, feature_row& row);

  host_table<count_window<new_hosts, 3600>> sweeps_;              // of a source with a port
  host_table<count_window<directory_logins, 3600>> directories_;  // of a pair
  host_table<count_window<float, 300>> stalls_;                   // of a pair
  host_table<count_window<echoes, 3600>> echoes_;                 // of a pair
  host_table<connection> connections_;
  host_table<bool> admin_paths_;  // of a source with a target
  host_table<hourly_peak> admins_;
  host_table<hourly_peak> uploads_;
  traffic_time first_seen_ = traffic_time::max();
};

}  // namespace troupe::detection

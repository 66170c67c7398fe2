#pragma once

#include "actors/detection/network/host_roles.hpp"

namespace troupe::detection {

/// What was learned about one host. The numbers are those of the features with these names.
struct known_host {
  address host = {};
  role_times roles = {};
  float past_hours = 0;
  float calm_hours = 0;
  float source_usual_flows = missing;
  float target_usual_flows = missing;
  float target_usual_packets = missing;
  float target_usual_idle_flows = missing;
  float target_usual_idle_packets = missing;
  float target_usual_probe_packets = missing;
  float source_peak_upload_bytes = missing;
  float source_peak_admin_hosts = missing;
};

/// A service that has served a client.
struct known_path {
  flow_key key = {};  // The source's port is not stored.
  traffic_time last_seen{0};
  float usual_failed_ports = missing;
  float usual_failed_hosts = missing;
  float usual_steady_flows = missing;
  // The source's past when the pair began.
  float earlier_steady_flows = missing;
  float earlier_calm_hours = missing;
  float usual_sessions = missing;
  float usual_rejected_logins = missing;
};

/// A host or a path as text. A host has no peer and no service.
struct past_row {
  std::string host = {};
  std::string peer = {};
  std::string service = {};  // the number of the IP protocol, and the port: "6/443"
  std::string facts = {};    // "name=value name=value"
};

/// The part of a pipeline's tables that outlasts it: the hosts of the home network, and the paths that begin
/// there. It has no open window.
struct network_past {
  /// Further facts need no new format, because a reader skips those that it does not know.
  static constexpr std::int64_t format = 1;

  std::vector<known_host> hosts = {};
  std::vector<known_path> paths = {};
  std::uint64_t records = 0;  // that the pipeline had measured

  [[nodiscard]] std::vector<past_row> rows() const;
  /// Returns false for a damaged row, and then adds nothing.
  [[nodiscard]] bool add(const past_row& row);
};

}  // namespace troupe::detection

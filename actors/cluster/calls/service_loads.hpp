#pragma once

#include <map>
#include <string>

#include "actors/cluster/membership/service_directory.hpp"

namespace troupe::cluster {

/// Estimates the load of each stateless service on each member. A report is old when it arrives, so it only stands for
/// the calls of other nodes. This node counts its own.
class service_loads {
 public:
  struct estimate {
    std::uint32_t workers = 0;  // 0 until the member has reported
    std::uint32_t own_calls = 0;
    std::uint32_t other_calls = 0;
    bool is_failing = false;  // by its own report

    /// Infinite without a report.
    [[nodiscard]] double calls_per_worker() const;
  };

  service_loads(local_services& local, service_directory& directory)
      : local_(local), directory_(directory) {}

  void record_report(const std::string& name, const std::string& service,
                     const wire::ServiceLoad& report);
  void record_start(const std::string& name, const std::string& service);
  void record_end(const std::string& name, const std::string& service);
  /// Forgets the members without a link, and the services that nobody offers.
  void prune(member_table& members);

  [[nodiscard]] estimate of(const provider& candidate) const;

 private:
  local_services& local_;
  service_directory& directory_;
  std::map<std::string, std::map<std::string, estimate>> estimates_;  // by member and service
};

}  // namespace troupe::cluster

#pragma once

#include "runtime/service/service_branch.hpp"
#include "runtime/service/worker/worker_lane.hpp"

namespace troupe::detail {

/// Returns null unless the service has keys in memory.
[[nodiscard]] std::shared_ptr<local_keys> open_keys(const service_definition& definition,
                                                    const service_connections& connections,
                                                    std::shared_ptr<routed_service_client> runners);

/// What one worker needs for keys in memory. Both are empty if its service has none.
struct worker_lanes {
  std::function<std::shared_ptr<worker_lane>()> make = {};  // for each incarnation
  std::function<void(const caf::actor&)> publish = {};
};
[[nodiscard]] worker_lanes lanes_of_worker(const service_options& options,
                                           const service_connections& connections,
                                           const std::string& id);

/// They show 0 when the keys are gone.
void add_key_gauges(telemetry::metrics& metrics, const std::string& service,
                    const std::shared_ptr<local_keys>& keys);

/// Keeps the keys of a member of a group, and closes them at the end, since those with handles keep each other alive.
class key_owner {
 public:
  /// Adds their metrics, and gives the workers of the service their client.
  explicit key_owner(std::shared_ptr<local_keys> keys);
  // NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
  ~key_owner() { close(); }
  key_owner(const key_owner&) = delete;
  key_owner& operator=(const key_owner&) = delete;

  void close() const;
  [[nodiscard]] const std::shared_ptr<service_client>& client() const noexcept { return client_; }

 private:
  const std::shared_ptr<local_keys> keys_;
  const std::shared_ptr<service_client> client_;
};

/// The actor that rings for their timers, their idle time, and the deadlines of the calls that wait.
[[nodiscard]] supervision::supervised_child key_alarm_child(const tree_parts& parts,
                                                            const std::weak_ptr<local_keys>& keys);

}  // namespace troupe::detail

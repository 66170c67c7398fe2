#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/entities/key_memory.hpp"

namespace troupe::cluster {

struct key_report {
  std::string key;
  std::uint64_t failures = 0;  // without those that the caller caused
  errc last_error = errc::none;
  time_point last_failure = {};
  std::size_t waiting = 0;
  duration busy_time{0};  // since the key came into memory
};

/// Finds hot keys, failing keys, and circles of keys that wait for each other, for one service.
class key_troubles {
 public:
  key_troubles(cluster_parts parts, std::string service)
      : parts_(parts), service_(std::move(service)) {}

  void count_failure(const std::string& key, errc code, std::uint32_t count = 1);
  void forget(const std::string& key) { failing_.erase(key); }
  void forget_old_failures();
  /// By their failures and waiting requests, and then by their busy time.
  void find_worst(const key_scan& scan, std::size_t count,
                  std::function<void(std::vector<key_report>)> done) const;

  /// For a call that waits for the key, while the request `waiter` waits for that call.
  void begin_search(key_memory& keys, const std::string& key, const wire::KeyHold& waiter);
  void find_circle(key_memory& keys, const wire::Order& search);

 private:
  void send_search(wire::Order search, const wire::KeyHold& next);

  cluster_parts parts_;
  std::string service_;
  // A key without a state has no entry between its requests.
  std::map<std::string, key_report> failing_;
};

}  // namespace troupe::cluster

#pragma once

#include <troupe/ids.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::telemetry {

/// Removes the built-in series of services, tasks and their objectives that are gone. A name is the value of their
/// label. Its *users* are the objects that refer to its series: those of each version, of a successor with the same
/// name, and of handles that outlive their service. Thread-safe, because scrapes and `add` run on any thread.
class member_series {
 public:
  /// A name that returns within this time after its last use was seen continues its counters.
  static constexpr duration grace_time = std::chrono::seconds(10);

  explicit member_series(std::shared_ptr<metrics> registry) : registry_(std::move(registry)) {}

  /// To be called before the series are looked up. `user` must live until the others are added.
  void claim(const std::string& name, std::weak_ptr<const void> user, time_point now);
  /// Has no effect on a name that nobody has claimed: its series stay.
  void add_user(const std::string& name, std::weak_ptr<const void> user);
  /// Does its work once a second at most. It may wait for a scrape.
  void sweep(time_point now);

 private:
  struct usage {
    std::vector<std::weak_ptr<const void>> users;
    time_point last_seen;
  };

  const std::shared_ptr<metrics> registry_;
  std::mutex lock_;  // is held during a removal, so that no claim overtakes it
  std::map<std::string, usage> names_;
  time_point next_sweep_ = time_point::min();
};

}  // namespace troupe::telemetry

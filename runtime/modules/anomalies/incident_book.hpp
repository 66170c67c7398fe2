#pragma once

#include <troupe/anomalies.hpp>
#include <troupe/log.hpp>
#include <troupe/module/node_history.hpp>
#include <troupe/tracing.hpp>

#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "actors/modules/anomalies/correlator.hpp"
#include "runtime/modules/anomalies/shard.hpp"

namespace troupe::anomalies {

/// The memory of the process and the requests in a second of each service, at one reading.
struct load_sample {
  moment time = {};
  double memory_bytes = 0;
  std::map<std::string, double> rates = {};
};

/// The service with whose requests the memory grows, if there is one. No measurement says which service has
/// allocated what, but the chance variation of the traffic shows in the growth.
[[nodiscard]] std::string leaking_service(const std::deque<load_sample>& samples);

/// The incidents of a node, with what explains them. It logs their beginning and their end. Thread-safe, and
/// never blocks for long.
class incident_book {
 public:
  static constexpr std::size_t max_closed = 100;
  static constexpr std::size_t max_changes = 16;

  /// `step` is the time between two readings, and `start` makes the ids of this start of the node unique.
  incident_book(seconds step, moment start, logger log);

  void add(moment time, const shard_findings& findings);
  /// Is called at each reading. It names changes and closes what is over; `clock` is the time of the changes.
  void advance(load_sample load, const std::vector<node_change>& changes, time_point clock);

  /// The time over which traces should be searched now, if an open incident still lacks its cause.
  [[nodiscard]] std::optional<seconds> wanted_traces(moment now);
  void explain(const root_cause& cause);

  [[nodiscard]] std::vector<node_incident> incidents() const;
  [[nodiscard]] std::size_t open_count(severity level) const;
  [[nodiscard]] std::uint64_t total_count() const;

 private:
  struct explanation {
    std::map<std::string, series_ptr> series = {};
    std::vector<node_change> changes = {};
    std::string root_cause = {};
    std::string cause_service = {};
    moment next_search = {};
    int searches = 0;
  };

  [[nodiscard]] node_incident describe_incident(const incident& found) const;
  void close(const incident& ended);

  const seconds step_;
  const std::string id_prefix_;
  const logger log_;
  // because the findings of shards count at once, also while the reader waits for the store or for traces
  mutable std::mutex lock_;
  correlator correlator_;
  std::map<std::uint64_t, explanation> open_;
  std::deque<node_incident> closed_;  // the latest first
  std::deque<load_sample> loads_;
  std::uint64_t total_ = 0;
};

}  // namespace troupe::anomalies

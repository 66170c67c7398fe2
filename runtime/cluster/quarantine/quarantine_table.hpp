#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

using quarantine_entry = wire::Quarantine::Entry;

/// The services under suspicion, and the requests that have ended a process meanwhile. The later change of an entry
/// wins, so nodes agree whatever the order in which they learn, and however often.
///
///   fatal signal --> QUARANTINED --drop--> DROPPED
///        ^                | retry             | retry
///        +----------- RELEASED <--------------+
class quarantine_table {
 public:
  static constexpr std::size_t max_entries = 256;  // Beyond it, the oldest is forgotten.
  // It outlasts the pause of a monthly job.
  static constexpr std::int64_t suspicion_ms = std::chrono::days(35) / std::chrono::milliseconds(1);

  /// Returns whether the entry is valid and was news.
  bool merge(const quarantine_entry& entry);

  [[nodiscard]] bool suspects(const std::string& service, std::int64_t now_ms) const;
  [[nodiscard]] bool holds_requests_of(const std::string& service) const;
  /// Returns the latest entry with one of the two hashes, or null. The hash 0 matches none.
  [[nodiscard]] const quarantine_entry* find(std::uint64_t fingerprint,
                                             std::uint64_t identity = 0) const;
  /// The latest first.
  [[nodiscard]] const std::vector<quarantine_entry>& entries() const noexcept { return entries_; }

  [[nodiscard]] static bool is_held(const quarantine_entry& entry) {
    return entry.state() == wire::Quarantine::QUARANTINED ||
           entry.state() == wire::Quarantine::DROPPED;
  }

 private:
  std::vector<quarantine_entry> entries_;
};

}  // namespace troupe::cluster

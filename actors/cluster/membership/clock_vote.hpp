#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/membership/wall_clock.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// Decides when a node corrects its `wall_clock`. The voters are the clocks of its host, its database server and
/// the hosts of its peers. All times are offsets from the monotonic clock, so a reading does not age.
///
///   a majority agrees          the node takes that time, and is *confirmed*
///   it has no other voter      new times follow its host; older ones are read cautiously
///   otherwise, if confirmed    it keeps its time, so one clock that steps changes nothing
///   otherwise                  it takes the time of an older member, or else stays between its host and its database
class clock_vote {
 public:
  /// A clock that is further from another one degrades the node.
  static constexpr duration max_distance = std::chrono::seconds(30);

  explicit clock_vote(duration system) : system_(system), trusted_(system) {}

  void observe_system(duration offset) noexcept { system_ = offset; }
  /// The database has read its clock between the two monotonic times.
  void observe_database(std::int64_t time_ms, time_point before, time_point after);
  /// The store has been written to at this time, so a clock that is before it is wrong.
  void observe_past(std::int64_t time_ms, time_point now);
  void observe_peer(const std::string& name, const wire::Clock& clock, bool is_older,
                    time_point now);
  void forget_peer(const std::string& name) { peers_.erase(name); }

  /// Returns whether it has corrected the clock.
  bool apply_to(wall_clock& clock);
  /// Empty unless the clock of this host is far from that of the database, or of most peers.
  [[nodiscard]] std::string problem() const;

 private:
  struct peer {
    duration system;
    duration adopted;
    bool is_older = false;
  };

  [[nodiscard]] std::vector<duration> votes() const;
  bool apply_without_majority(wall_clock& clock);

  duration system_;
  std::optional<duration> database_;
  std::map<std::string, peer> peers_;
  duration trusted_;  // that of the start, or the last one that a majority had
  std::optional<duration> lowest_possible_;
  bool is_confirmed_ = false;
};

/// The offset of a time that is read at `now`. Any number is safe.
[[nodiscard]] duration offset_at(std::int64_t time_ms, time_point now);

}  // namespace troupe::cluster

#pragma once

#include <optional>

#include "actors/cluster/entities/absences.hpp"

namespace troupe::cluster {

/// Finds out which keys of one service this node may keep after it was declared down. It asks all members that it hears
/// which keys they have begun meanwhile (see `absences`), and learns from them who else has owned keys.
///
/// It fails if one of those does not know, or does not answer within `max_intervals`. Any key may be stale then.
class return_check {
 public:
  static constexpr int max_intervals = 15;  // from the time at which this node is up again
  enum class verdict : std::uint8_t { open, passed, failed };

  /// `incarnation` is the one that was declared down.
  return_check(cluster_parts parts, const absences& witnesses, const std::string& service,
               std::uint64_t incarnation);

  /// Sends the queries that are missing. To be called at each tick, and after a report.
  [[nodiscard]] verdict advance();
  /// Returns whether this is the page that was asked for. Its keys are stale then.
  [[nodiscard]] bool receive(const std::string& name, const wire::AbsenceReport& report);

 private:
  struct witness {
    std::string after;
    time_point next_query;
    bool has_finished = false;
  };

  void ask(const member& peer);
  /// Returns the ids of the members that have not left.
  [[nodiscard]] std::set<std::uint64_t> ask_all();

  cluster_parts parts_;
  const absences& absences_;
  wire::AbsenceQuery query_;
  std::map<std::uint64_t, witness> witnesses_;  // by node id
  std::optional<time_point> deadline_;
  bool has_failed_ = false;
};

}  // namespace troupe::cluster

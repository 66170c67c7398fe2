#pragma once

#include <troupe/ids.hpp>

#include <functional>
#include <optional>
#include <string>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/membership/membership.hpp"
#include "actors/cluster/membership/split_ledger.hpp"

namespace troupe::cluster {

/// Lets a store that all members share decide between two halves of the cluster (see `split_ledger`).
///
/// Without it, the half with the oldest member goes on. Both rules must never hold at once, so they change in two steps.
/// Each member names its store as `arbiter`. One that sees all name the same sets `heeds_arbiter`, and from then on needs the
/// store even in the oldest half. The other half asks the store only if all members have set that. Release 0.7.0 names none.
///
/// The store is asked only during a split, so its outage alone changes nothing.
class split_arbiter {
 public:
  /// The other half waits this long with its first request, so that the oldest member goes on if it can.
  static constexpr int head_start_intervals = 3;

  split_arbiter(cluster_context& context, membership& members, lease_store& store)
      : context_(context), members_(members), store_(store) {}

  /// The store may be that of the other members, so it is worth opening even if no service of this node needs it.
  void expect_shared_store() { next_identification_ = context_.now; }
  /// Copies of a store have its id. This tells them apart where that is needed, and is called once the store is open.
  std::function<std::string()> locate_store = [] { return std::string(); };
  /// To be called after `membership::tick`.
  void tick();

 private:
  [[nodiscard]] bool is_wanted() const;
  void name_arbiter();
  void update_heed();
  void ask(split_claim claim);
  void apply(const split_claim& claim, split_verdict verdict, time_point end);

  cluster_context& context_;
  membership& members_;
  lease_store& store_;
  time_point next_identification_ = time_point::max();
  std::optional<time_point> split_since_;
  time_point next_request_;              // `time_point::max()` while one runs
  std::optional<split_verdict> logged_;  // in this split
};

}  // namespace troupe::cluster

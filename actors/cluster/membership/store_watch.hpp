#pragma once

#include <functional>
#include <optional>
#include <string>

#include "actors/cluster/membership/membership.hpp"

namespace troupe::cluster {

/// Whether it is a singleton, or has its keys in the store.
[[nodiscard]] bool needs_shared_store(const wire::Offer& offer);
/// Whether the member is up, and says that it reaches the store of the cluster.
[[nodiscard]] bool reaches_shared_store(const member& node, const membership& members);

/// The text of `fenced` for a request from an earlier generation.
inline constexpr const char* new_generation_text =
    "the database has restarted or failed over, so the key is read again";
/// A read that succeeds only in the generation of its node.
[[nodiscard]] store_request generation_check();
/// A send may leave only then, since not each receiver can tell whether the store still has it.
[[nodiscard]] inline bool has_lately_seen_store(const cluster_context& context) {
  return context.store_generation == 0 ||
         context.now - context.generation_seen < std::chrono::seconds(1);
}

/// Passes requests on to the store, and watches their outcomes for two things.
///
/// A *generation* of the store is one run of its server, within which no commit is lost. Requests about keys name the
/// generation that this node knows, and take effect only in that. A response from another one makes the node forget its keys.
///
/// It also takes this node out of the placement while it cannot write and others can:
///
///   connected --no write succeeds for `loss_time`--> lost --a successor has the store--> withdrawn
///       ^  ^                                           |        for `witness_time`           |
///       |  '-------------a write succeeds--------------'                                     |
///       '---------all probes succeed for the return time, or one and no successor is left----'
///
/// A member that is lost sets `store_lost`, which makes all others probe the store. So in a general outage
/// none finds a successor. It withdraws by clearing its `store_id`, which nodes of all releases understand.
class store_watch final : public lease_store {
 public:
  static constexpr duration probe_period = std::chrono::seconds(1);
  static constexpr duration loss_time = std::chrono::milliseconds(2500);
  static constexpr duration witness_time = loss_time + probe_period * 3 / 2;
  /// The return time doubles with each withdrawal, until there has been none for `calm_time`.
  static constexpr duration min_return_time = std::chrono::seconds(3);
  static constexpr duration max_return_time = std::chrono::minutes(1);
  static constexpr duration calm_time = std::chrono::minutes(10);

  /// It does not use its arguments yet.
  store_watch(lease_store& store, cluster_context* context, membership* members)
      : store_(store), context_(context), members_(members) {}

  std::function<void()> on_new_generation = [] {};  // before the response that shows it
  /// Gets the response to `identify`, and the time of that request.
  std::function<void(const store_response&, time_point)> on_identified = [](const store_response&,
                                                                            time_point) {};

  void execute(store_request request, callback done) override;
  /// `stall` is the time for which this node did not run.
  void tick(duration stall);

  /// Whether the store is lost, and not only slow.
  [[nodiscard]] bool is_down() const { return has_failed_ && members_->self().record.store_lost(); }

 private:
  /// Returns an error in place of a response that must not count.
  [[nodiscard]] error follow_generation(std::uint64_t requested, bool needs_it,
                                        std::uint64_t responding);
  void record_outcome(bool is_evidence, errc code);
  [[nodiscard]] bool has_waited(duration time) const;
  [[nodiscard]] bool has_successor() const;
  void probe_if_due();
  void consider_withdrawal();
  void consider_return();

  lease_store& store_;
  cluster_context* context_;
  membership* members_;
  std::optional<time_point> waiting_since_;  // for a write that succeeds
  time_point steady_since_;  // since when the condition to withdraw, or to return, has held
  time_point next_probe_;    // `time_point::max()` while one runs
  time_point last_return_;
  duration return_time_{0};
  std::string withdrawn_id_;  // of the store; empty unless this node has withdrawn
  bool has_failed_ = false;   // since the last write that succeeded
};

}  // namespace troupe::cluster

#pragma once

#include <troupe/resilience/retry_budget.hpp>

#include <functional>
#include <string>

#include "actors/cluster/cluster_context.hpp"
#include "messages/failure_rules.hpp"

// What both ends of a call use.

namespace troupe::cluster {

/// Is called exactly once.
using reply_callback = std::function<void(wire::Reply&&)>;

[[nodiscard]] wire::Reply failure(const error& reason);
/// A failure of a request that no handler has begun.
[[nodiscard]] wire::Reply rejected(const error& reason);
/// See `Reply.misrouted`. The caller gets the text only if its deadline passes.
[[nodiscard]] wire::Reply misrouted(std::string reason);
/// A code of a newer version becomes `internal`, and keeps its text.
[[nodiscard]] error error_in(const wire::Reply& reply);

[[nodiscard]] wire::Call order_call(wire::Order::Kind kind, const std::string& service,
                                    const std::string& key = {});

/// The ratio is Finagle's. The reserve is larger than that of a service, because a node that fails takes
/// all calls with it that are on their way.
inline constexpr resilience::retry_budget::options call_retry_budget{
    .ratio = 0.2, .hedge_ratio = 0.05, .reserve = 200};

/// Limits the number and the size of open calls. Background calls may use half of the limits and normal
/// ones nine tenths, so that there is always room for urgent ones.
class call_slots {
 public:
  explicit call_slots(const cluster_section& settings)
      : max_calls_(settings.max_calls), max_bytes_(16ULL * settings.message_limit_bytes) {}

  /// Returns `overloaded`, or takes a slot for the call and its payload.
  [[nodiscard]] error acquire(const wire::Call& call);
  void release(std::size_t payload_bytes);
  /// Whether a queue of this size leaves as much to normal calls as it has taken itself (Choudhury and Hahne,
  /// "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
  [[nodiscard]] bool is_fair(std::uint64_t calls, std::uint64_t bytes) const noexcept {
    return 10 * (calls + calls_) <= 9 * max_calls_ && 10 * (bytes + bytes_) <= 9 * max_bytes_;
  }
  [[nodiscard]] std::uint64_t size() const noexcept { return calls_; }

 private:
  std::uint64_t max_calls_;
  std::uint64_t max_bytes_;
  std::uint64_t calls_ = 0;
  std::uint64_t bytes_ = 0;
};

}  // namespace troupe::cluster

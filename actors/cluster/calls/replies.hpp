#pragma once

#include <troupe/worker.hpp>

#include <functional>
#include <string>

#include "actors/cluster/calls/call_retry_budget.hpp"
#include "actors/cluster/calls/send_batch.hpp"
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
/// A failure for which the way to a service is to blame, and not the service.
[[nodiscard]] inline error on_the_way(error reason) noexcept {
  return caused_by(failure_cause::route, std::move(reason));
}
/// Whether a call goes on to another node if all calls fail on its own. The router has already repeated a crash.
[[nodiscard]] inline bool leaves_failing_node(const error& problem) noexcept {
  return is_caused_by(failure_cause::handler, problem) &&
         evidence_in(problem) == call_outcome::failed;
}
[[nodiscard]] error lost_link(const std::string& name);
/// Whether a send has found its receiver full, its breaker open or its store away. Nobody but its node would repeat it.
[[nodiscard]] bool waits_for_receiver(const error& problem);
/// Whether a send that has got this reply will be tried again.
[[nodiscard]] inline bool comes_again(const wire::Reply& reply) {
  return reply.misrouted() || waits_for_receiver(error_in(reply));
}

/// Whether a handler is to get it.
[[nodiscard]] inline bool is_message(const wire::Call& call) {
  return !call.has_order() && call.handovers().empty();
}

/// Of a call that arrives now.
[[nodiscard]] inline time_point deadline_of(const wire::Call& call, time_point now) {
  return now + std::clamp<duration>(duration(call.remaining_ns()), {}, std::chrono::years(1));
}

/// The call with a batch has this much more time than its first send, so that further ones can begin after that has waited,
/// and one that is late can be reported. It is part of the protocol: the receiver subtracts it.
inline constexpr duration batch_reply_time = std::chrono::seconds(10);

void set_origin(wire::Call& call, const detail::call_origin& origin);
[[nodiscard]] detail::call_origin origin_in(const wire::Call& call);

[[nodiscard]] wire::Call order_call(wire::Order::Kind kind, const std::string& service,
                                    const std::string& key = {});

/// Of one stream: those that were sent, and that its reader has not taken.
inline constexpr std::size_t max_untaken_chunks = 16;

/// Limits the number and the size of open calls. Background calls may use half of the limits and normal
/// ones nine tenths, so that there is always room for urgent ones.
///
/// The holder of a slot may wait for nested calls. These have a pool of their own, which new requests cannot fill.
class call_slots : public interface {
 public:
  static constexpr std::uint64_t awaited_calls_per_slot = 4;

  struct slot {
    std::size_t bytes = 0;
    bool is_awaited = false;  // by a request that a service has accepted
  };

  explicit call_slots(const cluster_section& settings)
      : max_calls_(settings.max_calls), max_bytes_(16ULL * settings.message_limit_bytes) {}

  [[nodiscard]] static slot slot_of(const wire::Call& call) {
    return {call.has_batch() ? call.batch().ByteSizeLong() : call.payload().size(),
            !call.waiting_services().empty()};
  }
  [[nodiscard]] static error full_error();

  /// Returns `overloaded`, or takes a slot for the call and its payload.
  [[nodiscard]] error acquire(const wire::Call& call) {
    return acquire(slot_of(call), call.priority());
  }
  [[nodiscard]] virtual error acquire(slot wanted, wire::Call::Priority priority);
  virtual void release(slot taken);
  /// Whether a queue of this size leaves as much to normal calls as it has taken itself (Choudhury and Hahne,
  /// "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998).
  [[nodiscard]] virtual bool is_fair(std::uint64_t calls, std::uint64_t bytes) const {
    return 10 * (calls + new_.calls) <= 9 * max_calls_ &&
           10 * (bytes + new_.bytes) <= 9 * max_bytes_;
  }
  [[nodiscard]] virtual std::uint64_t size() const { return new_.calls + awaited_.calls; }

 private:
  struct pool {
    std::uint64_t calls = 0;
    std::uint64_t bytes = 0;
  };

  std::uint64_t max_calls_;
  std::uint64_t max_bytes_;
  pool new_;
  pool awaited_;
};

}  // namespace troupe::cluster

#pragma once

#include <list>
#include <map>
#include <optional>
#include <vector>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// `nullopt` if it takes each send alone.
[[nodiscard]] std::optional<batch_receiver> batch_receiver_of(const provider& target);
[[nodiscard]] batch_extent extent_of(const send_queue& sends, std::size_t max_count);
/// Adds the first `count` sends, and begins the spans of their attempts.
void add_sends(wire::SendBatch& batch, const std::string& member, send_queue& sends,
               std::size_t count, time_point now);

/// Delivers the sends of a `send_group` in their order. They travel in batches, of which one is under way.
/// A stored key, and a service that several members run, get one call for each.
///
/// If the reply to a batch is lost, the batch comes again to the same process, which has kept its outcome. So each send
/// takes effect once. If that process is gone, the whole batch counts as lost, unless it was for a service that allows
/// a second attempt.
class outgoing_sends {
 public:
  explicit outgoing_sends(cluster_parts parts) : parts_(parts) {}

  /// Calls `request.done` when all sends have ended. Each has the time `Call.remaining_ns` from its turn on.
  void start(call_request&& request);
  /// Makes the next attempt that is due. Returns false if there was none.
  [[nodiscard]] bool advance();
  void forget_gone_members();

  [[nodiscard]] time_point next_due() const {
    return due_.empty() ? time_point::max() : due_.begin()->first;
  }

 private:
  /// The attempts at the first send of a group.
  struct turn {
    std::uint64_t batch = 0;
    time_point deadline;
    batch_receiver receiver = {};  // of the latest attempt
    std::size_t unsettled = 0;  // sends that this member may have begun. No other one may get them.
    bool is_too_large = false;  // for a batch
    std::uint32_t losses = 0;
    std::uint32_t pauses = 0;
    error wait_reason = {};
  };
  struct delivery {
    call_request request;
    send_queue& sends;
    std::size_t window = max_batch_sends;
    std::size_t repeated = 0;  // sends of a batch that was lost with its process. They go alone.
    std::optional<turn> current = {};
  };
  using position = std::list<delivery>::iterator;

  [[nodiscard]] std::optional<batch_receiver> batch_receiver_for(const wire::Call& call) const;
  [[nodiscard]] bool is_still_served(const turn& current, const std::string& service) const;
  void attempt(position open);
  void send_alone(position open, turn& current);
  void send_batch(position open, turn& current);
  void receive(position open, turn& current, std::size_t count, const wire::Reply& reply);
  void settle(position open, turn& current, const wire::BatchOutcome& outcome);
  void pause(position open, turn& current, error reason);
  [[nodiscard]] static std::size_t sends_that_share(const error& problem, std::size_t count,
                                                    const delivery& open);
  void give_up(position open, std::size_t count, const error& reason);
  void end_turn(position open, duration delay);

  cluster_parts parts_;
  std::list<delivery> open_;
  std::multimap<time_point, position> due_;
  std::map<std::string, std::vector<std::uint64_t>> confirmed_;  // by member, for its next batch
  std::uint64_t last_batch_ = 0;                                 // The odd numbers are for links.
};

}  // namespace troupe::cluster

#pragma once

#include <list>
#include <map>
#include <optional>
#include <vector>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Whether another process may get a send that was lost with this one.
[[nodiscard]] inline bool repeats_lost_sends(const wire::Offer& offer) {
  return offer.repeatable() && !can_be_watched(offer);
}

/// Delivers the sends of a `send_group` that no stream takes. They travel in batches, of which one is under way.
/// A service that several members run gets one call for each.
///
/// If the reply to a batch is lost, the batch comes again to the same process, which has kept its outcome. So each send
/// takes effect once. If that process is gone, the whole batch counts as lost, unless it was for a service that allows
/// a second attempt. A stored key knows each send by its number instead, so after a loss they go alone, to any owner.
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
  /// The process that gets a batch.
  struct batch_receiver {
    std::string member = {};
    std::uint64_t node_id = 0;
    bool is_repeatable = false;
    bool is_stored = false;
  };
  /// The attempts at the first send of a group.
  struct turn {
    std::uint64_t batch = 0;
    time_point deadline;
    batch_receiver receiver = {};  // of the latest attempt
    std::size_t unsettled = 0;  // sends that this member may have begun. No other one may get them.
    bool is_too_large = false;  // for a batch
    bool is_taken_back = false;
    std::uint32_t losses = 0;
    std::uint32_t pauses = 0;
    error wait_reason = {};
  };
  struct delivery {
    call_request request;
    send_queue& sends;
    std::size_t window = max_batch_sends;
    std::optional<turn> current = {};
    std::optional<sequence_set::iterator> reserved = {};  // while its first sends have numbers
    batch_receiver loser = {};                            // of those that were lost
  };
  using position = std::list<delivery>::iterator;

  [[nodiscard]] std::optional<batch_receiver> batch_receiver_for(const wire::Call& call) const;
  [[nodiscard]] bool is_still_served(const turn& current, const std::string& service) const;
  void attempt(position open);
  void send_first(position open, turn& current);
  void send_alone(position open, turn& current);
  void send_batch(position open, turn& current);
  void receive(position open, turn& current, std::size_t count, const wire::Reply& reply);
  void receive_from_store(position open, std::uint64_t first, std::size_t count,
                          const wire::Reply& reply);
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
  std::uint64_t last_batch_ = 0;
};

}  // namespace troupe::cluster

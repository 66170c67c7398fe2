#pragma once

#include <list>
#include <mutex>
#include <unordered_map>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::cluster {

class open_send_group;

/// Counts the messages that this node has given to the cluster's actor, by the hash of their receiver. That bounds the
/// sends, and lets later messages for a local key take the same way, so that they keep their order.
///
/// It also knows the group that the next send to a receiver may join. That is the last message which the actor was given
/// for it, provided that no other was given meanwhile. So a send that joins overtakes nothing of its own thread.
///
/// Thread-safe. It has a lock because senders cannot wait for a message.
class open_messages {
 public:
  static constexpr std::size_t max_sends = 100'000;  // One receiver may have half of both bounds.
  /// From this many on, the sender of `send_when_ready` waits, so that calls need not wait long behind them.
  static constexpr std::size_t enough_sends = 256;

  explicit open_messages(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] static std::uint64_t receiver_hash(std::string_view service, std::string_view key);
  [[nodiscard]] bool has_any(std::uint64_t receiver) const;
  /// Whether the actor has one that no link may overtake. See `cluster_hub::order_mark`.
  [[nodiscard]] bool has_marks(std::uint64_t receiver) const;
  [[nodiscard]] bool empty() const noexcept { return total_ == 0; }
  [[nodiscard]] std::size_t sends() const noexcept { return sends_; }

  void add_mark(std::uint64_t receiver);
  void remove_mark(std::uint64_t receiver);
  struct admitted_send {
    std::shared_ptr<open_send_group> group;  // may be null
    std::uint64_t posts = 0;                 // for `note_group`
  };
  /// Returns `overloaded`, or adds it.
  [[nodiscard]] result<admitted_send> add_send(std::uint64_t receiver, std::size_t bytes,
                                               detail::send_mode mode);
  void remove_sends(std::uint64_t receiver, std::size_t count, std::size_t bytes);

  /// Parts the sends so far from later ones. Returns the number of the next round, or 0 if no send is open.
  [[nodiscard]] std::uint64_t end_round();
  /// Whether a send to this receiver from before that round is still open.
  [[nodiscard]] bool has_sends_before(std::uint64_t round, std::uint64_t receiver) const;

  /// These two follow the moment at which the actor was given a new group, or a call.
  void note_group(std::uint64_t receiver, const admitted_send& first,
                  const std::shared_ptr<open_send_group>& group);
  void note_call(std::uint64_t receiver) { note_group(receiver, {}, nullptr); }

 private:
  struct round_sends {
    std::uint64_t round = 0;
    std::size_t count = 0;
  };
  struct amount {
    /// The sends to one receiver end in their order.
    void end_oldest(std::size_t count);

    std::size_t sends = 0;
    std::size_t marks = 0;
    std::size_t bytes = 0;
    std::uint64_t posts = 0;  // of groups and calls to the actor
    std::weak_ptr<open_send_group> group = {};
    round_sends latest = {};
    std::list<round_sends> earlier = {};  // the oldest first
  };

  void remove(std::uint64_t receiver, std::size_t amount::* kind, std::size_t count,
              std::size_t bytes);

  const std::size_t max_bytes_;
  mutable detail::spin_lock lock_;
  std::unordered_map<std::uint64_t, amount, std::hash<std::uint64_t>, std::equal_to<>,
                     detail::spare_allocator<std::pair<const std::uint64_t, amount>>>
      by_receiver_;
  std::size_t bytes_ = 0;
  std::uint64_t round_ = 0;
  std::atomic<std::size_t> sends_ = 0;
  std::atomic<std::size_t> total_ = 0;
};

}  // namespace troupe::cluster

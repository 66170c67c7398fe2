#pragma once

#include <troupe/spare_memory.hpp>

#include <list>
#include <mutex>
#include <unordered_map>

#include "runtime/cluster/calls/pending_call.hpp"
#include "runtime/cluster/calls/send_order.hpp"

namespace troupe::cluster {

class link;
class open_send_group;
struct link_home;
struct route_table;

/// Gives the sends of this node to the links, one batch to a receiver at a time, for as long as each batch succeeds as a whole.
/// Otherwise the cluster's actor takes over the sends to that receiver, so the rules for failures and moves exist once.
/// The batches to all receivers of one link share its frames; see `bundle_writer`.
///
/// Thread-safe. It has a mutex because senders cannot wait for a message. That is taken before the one of a link.
class link_sends final : public linked_sends {
 public:
  explicit link_sends(link_home& home) : home_(home) {}

  /// After false, the group is left to the actor.
  [[nodiscard]] bool start(const std::shared_ptr<open_send_group>& group,
                           const route_table& routes);
  /// For the thread that reads the link, so that the end of that cannot come first.
  void receive(const link& source, wire::BundleOutcomes& outcomes);
  [[nodiscard]] bool claim(const wire::Call& call) override;
  [[nodiscard]] bool empty() const override { return size_ == 0; }

  // These are for the actor.
  /// It takes over the batches on a link that is closed.
  void take_lost(const link& closed);
  /// The same for those whose outcomes are due by then. It notes the next such time in the home.
  void take_late(time_point last_due);
  /// It has ended, and with it the sends that wait.
  void close();

 private:
  template <class T>
  using list = std::list<T, detail::spare_allocator<T>>;

  struct open_batch {
    std::shared_ptr<link> way;
    std::uint64_t id = 0;
    time_point deadline;  // of its first send
    batch_receiver receiver;
    std::size_t count = 0;
  };
  /// The groups for one receiver. It waits, has a batch, or is on its way to the actor.
  struct queue {
    list<std::shared_ptr<open_send_group>> groups;
    std::optional<list<std::uint64_t>::iterator> waiting = {};
    std::optional<open_batch> batch = {};
    std::shared_ptr<begun_batch> failed = {};
    bool is_claimed = false;
  };
  using queue_map =
      std::unordered_map<std::uint64_t, queue, std::hash<std::uint64_t>, std::equal_to<>,
                         detail::spare_allocator<std::pair<const std::uint64_t, queue>>>;
  using position = queue_map::iterator;
  /// Holds the lock, and then flushes the links that have got batches meanwhile.
  class step;

  /// The end, unless that batch is under way on this link.
  [[nodiscard]] position find_batch(const link& source, std::uint64_t id, std::uint64_t address);
  void send(position own, step& current);
  /// Null if all sends of the batch have succeeded.
  void end_batch(position own, wire::Reply* reply, step& current);
  void end_group(position own, step& current);
  void fail_batch(position own, wire::Reply&& reply);
  /// Takes the lock, unlike its neighbours.
  void fail_batches(const std::function<error(const open_batch&)>& problem_of);
  void leave_to_actor(std::uint64_t address);
  void hand_over(std::uint64_t address, send_order& successor);
  /// A queue that still has groups waits again.
  void end_turn(position own, step& current);
  void begin_next(step& current);

  link_home& home_;
  std::atomic<std::size_t> size_ = 0;
  std::mutex lock_;
  std::uint64_t last_batch_ = 1;  // The even numbers are for the actor.
  queue_map queues_;
  list<std::uint64_t> waiting_;  // See `send_order` for the limit.
  bool is_closed_ = false;
};

}  // namespace troupe::cluster

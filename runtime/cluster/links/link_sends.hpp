#pragma once

#include <list>
#include <mutex>
#include <unordered_map>

#include "runtime/cluster/pending_call.hpp"
#include "runtime/cluster/send_order.hpp"

namespace troupe::cluster {

class link;
struct link_home;

/// Gives the sends of this node to the links, one batch to a receiver at a time, for as long as each batch succeeds as a whole.
/// Otherwise the cluster's actor takes over the sends to that receiver, so the rules for failures and moves exist once.
///
/// Thread-safe. It has a mutex because senders cannot wait for a message.
class link_sends final : public linked_sends {
 public:
  explicit link_sends(link_home& home) : home_(home) {}

  /// After false, the group is left to the actor.
  [[nodiscard]] bool start(const std::shared_ptr<pending_call>& group);
  [[nodiscard]] bool claim(const wire::Call& call) override;
  [[nodiscard]] bool empty() const override { return size_ == 0; }
  /// The actor has ended, and with it the sends that wait.
  void close();

 private:
  /// The groups for one receiver. The first belongs to whoever has begun it.
  struct queue {
    std::list<std::shared_ptr<pending_call>> groups;
    std::optional<std::list<std::uint64_t>::iterator> waiting = {};  // until it is begun
    bool is_claimed = false;
  };
  struct open_batch;

  [[nodiscard]] static std::uint64_t address_of(const wire::Call& call);
  void send(std::uint64_t address, std::shared_ptr<pending_call> group);
  void receive(open_batch& batch, wire::Reply&& reply);
  void end_group(std::uint64_t address, pending_call& group);
  void leave_to_actor(std::uint64_t address);
  void hand_over(std::uint64_t address, send_order& successor);
  /// These two release the lock. A queue that still has groups waits again.
  void end_turn(std::uint64_t address, std::unique_lock<std::mutex>& hold);
  void begin_next(std::unique_lock<std::mutex>& hold);

  link_home& home_;
  // A batch is no further request of the node.
  const std::shared_ptr<detail::open_request_count> batches_ =
      std::make_shared<detail::open_request_count>();
  std::atomic<std::uint64_t> last_batch_ = 1;  // The even numbers are for the actor.
  std::atomic<std::size_t> size_ = 0;
  std::mutex lock_;
  std::unordered_map<std::uint64_t, queue> queues_;
  std::list<std::uint64_t> waiting_;  // See `send_order` for the limit.
  bool is_closed_ = false;
};

}  // namespace troupe::cluster

#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/open_request_count.hpp"
#include "runtime/service/keys/loop.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace caf {
class actor_system;
}  // namespace caf

namespace troupe::detail {

/// Loops that share their work. A node has one group, with a loop for each thread. A class that must not use all threads, or
/// whose handlers block or meet injected faults, has a group of its own, whose loops run on its workers.
///
/// A class *offers* its queue to the group, and any loop takes from it. Thread-safe. A function that takes a loop is for the
/// thread of that loop.
class loop_group final : public ticked_work, public std::enable_shared_from_this<loop_group> {
 public:
  using lock = std::unique_lock<spin_lock>;

  /// Without a watchdog, no loop becomes hot. `open_work` counts the loops for which a stop of the node waits.
  loop_group(std::size_t width, std::shared_ptr<watchdog> watch,
             std::shared_ptr<open_request_count> open_work);
  /// The group of a node. It uses the system only while a class has workers.
  [[nodiscard]] static std::shared_ptr<loop_group> on_pool(
      caf::actor_system& system, std::shared_ptr<watchdog> watch,
      std::shared_ptr<open_request_count> open_work);

  [[nodiscard]] std::size_t width() const noexcept { return loops_.size(); }
  [[nodiscard]] bool is_on_pool() const noexcept { return is_on_pool_; }
  [[nodiscard]] const std::atomic<bool>& has_offers() const noexcept { return has_offers_; }

  /// It also guards the queues of the classes.
  [[nodiscard]] lock hold() { return lock(lock_); }
  /// Needs the lock, and releases it. Returns false if no loop was idle. The busy ones then take the offer afterwards.
  bool offer(key_scheduler& source, lock& held);
  /// Needs the lock. Returns the reference that the group had.
  [[nodiscard]] std::shared_ptr<key_scheduler> withdraw(key_scheduler& source);
  /// For a class that has lost its workers. Returns when no loop runs a handler of it, or after some seconds.
  void await_leaving(const key_scheduler& left);

  /// The loop replaces that of an earlier incarnation of its worker.
  void attach(std::shared_ptr<loop> added);
  void detach(loop& removed);
  /// The thread of the loop does other work for a while.
  void step_aside(const loop& busy);

  /// Takes one item, and moves up to `more` others into the ring.
  [[nodiscard]] ready_item take(ready_ring& ring, std::size_t more);
  [[nodiscard]] std::vector<ready_item> take_inbox(loop& own);
  /// Returns false if there is work for the loop.
  [[nodiscard]] bool try_sleep(loop& own);
  [[nodiscard]] bool can_heat() const noexcept { return watch_ != nullptr; }
  void heat(loop& own);
  /// The loop runs cold, and has nothing in its ring.
  void end_ticks(loop& own);
  /// An idle sibling gets half of its items, rounded up.
  void share(loop& own);
  /// Evens out its items with the sibling that has the fewest.
  void spread(loop& own);
  /// An earlier sibling that is hot and busy gets all its items.
  void gather(loop& own);

  bool tick(time_point now) override;

 private:
  // These need the lock. Those that take it release it.
  [[nodiscard]] static bool is_idle(const loop* candidate) noexcept;
  [[nodiscard]] bool wake_idle_loop(lock& held);
  void wake(loop& sleeper, lock& held);
  void move_items(loop& from, loop& to, std::size_t count, lock& held);
  void cool(loop& hot, lock& held);
  void set_hot(loop& cold);
  void set_awake(loop& changed, bool is_awake);
  void update_count(loop& changed);

  const std::shared_ptr<watchdog> watch_;
  const std::shared_ptr<open_request_count> open_work_;
  bool is_on_pool_ = false;

  alignas(cache_line_bytes) std::atomic<bool> has_offers_ = false;
  std::atomic<std::size_t> awake_ = 0;
  alignas(cache_line_bytes) spin_lock lock_;
  std::atomic<std::size_t> waking_ = 0;       // threads that have left the lock to wake a loop
  std::vector<std::shared_ptr<loop>> loops_;  // null while a worker is away
  std::deque<std::shared_ptr<key_scheduler>> offers_;
  std::size_t ticked_ = 0;
};

}  // namespace troupe::detail

#pragma once

#include <troupe/store.hpp>

#include <mutex>

namespace troupe::cluster {

/// Passes the lease of a singleton from the cluster's actor to the thread that uses it. Thread-safe.
class lease_slot : public std::enable_shared_from_this<lease_slot> {
 public:
  lease_slot(std::string name, durable_store store, std::function<time_point()> now)
      : name_(std::move(name)), store_(std::move(store)), now_(std::move(now)) {}

  /// Returns whether the fencing number has changed.
  bool set(std::uint64_t fencing, time_point valid_until);
  /// Returns null unless the node has the lease. It is borrowed for as long as the result exists.
  [[nodiscard]] std::shared_ptr<const lease> borrow();
  /// Calls the function as soon as the lease is not borrowed, which may be at once.
  void when_returned(std::function<void()> action);

  /// The worker hangs: ends the lease for it and for its successors, and no longer waits for its return.
  /// This counts as a failed start.
  void give_up();

  /// Reports whether the worker could be made. A node where it cannot should leave the lease to others.
  void report_start(bool has_succeeded);
  [[nodiscard]] bool has_failed_within(duration time) const;

 private:
  [[nodiscard]] bool holds(std::uint64_t fencing) const;
  void give_back(std::uint64_t generation);

  const std::string name_;
  const durable_store store_;
  const std::function<time_point()> now_;
  // No worker owns the rest, because the links and the watchdog end a lease while its worker blocks.
  mutable std::mutex lock_;
  std::uint64_t given_up_ = 0;    // a fencing number
  std::uint64_t generation_ = 0;  // counts the calls of `give_up`
  std::uint64_t fencing_ = 0;
  time_point valid_until_;
  int borrowers_ = 0;
  std::vector<std::function<void()>> on_return_;
  std::optional<time_point> failed_start_;
};

}  // namespace troupe::cluster

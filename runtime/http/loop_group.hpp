#pragma once

#include <troupe/http.hpp>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "runtime/grpc/server/flood_counts.hpp"
#include "runtime/http/connection_table.hpp"
#include "runtime/http/request_slots.hpp"

namespace troupe::http {

/// Counts what the event loops of a server hold, so that each limit applies to all of them together.
///
/// Thread-safe if each loop passes its own index as `loop`. It has locks because a request cannot wait for a
/// message of another loop. A group of one loop does not take them.
class loop_group {
 public:
  struct slot {
    http_executor executor = http_executor::work;
    client_id client = {};
    std::uint64_t body_bytes = 0;
  };
  struct location {
    std::size_t loop = 0;
    connection_id id = 0;
  };
  using slot_map = std::map<http_executor, request_slots>;

  explicit loop_group(std::size_t loops) : members_(loops), is_shared_(loops > 1) {}

  /// See `request_slots`.
  [[nodiscard]] error acquire(std::size_t loop, const slot& wanted,
                              const request_slots::limits& max);
  /// Exchanges a slot of `held_bytes` for `wanted`, or keeps it. No other loop can take it in between.
  [[nodiscard]] error resize(std::size_t loop, const slot& wanted, std::uint64_t held_bytes,
                             const request_slots::limits& max);
  void release(std::size_t loop, const slot& held);
  [[nodiscard]] const slot_map& slots_of(std::size_t loop) const { return members_[loop].slots; }

  template <class Change>
  void change_table(std::size_t loop, const Change& change) {
    member& own = members_[loop];
    const auto hold = lock_if_shared(own.table_lock);
    const std::uint64_t before = own.table.bytes();
    change(own.table);
    if (own.table.bytes() != before)
      bytes_ += own.table.bytes() - before;  // A decrease wraps around.
  }
  [[nodiscard]] const connection_table& table_of(std::size_t loop) const {
    return members_[loop].table;
  }

  /// Forgets the connections and slots of a loop, without allocating.
  void clear(std::size_t loop);

  /// To be held from the choice of a connection until it has given way. Otherwise two loops could each
  /// evict one for the same excess.
  [[nodiscard]] std::unique_lock<std::mutex> lock_evictions() {
    return lock_if_shared(eviction_lock_);
  }

  // Like those of `connection_table`, over all loops.
  [[nodiscard]] std::uint64_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] std::optional<location> excess_connection(const std::string& address,
                                                          std::size_t max_per_address,
                                                          std::size_t max_total);
  [[nodiscard]] std::optional<location> largest(std::optional<location> spared);

  flood_counts floods;
  std::atomic<std::uint64_t> inflated_bytes = 0;  // of compressed bodies at handlers

 private:
  struct member {
    std::mutex table_lock;  // Only its loop changes the table, and so reads it without the lock.
    connection_table table;
    slot_map slots;
  };

  [[nodiscard]] std::unique_lock<std::mutex> lock_if_shared(std::mutex& lock) const {
    return is_shared_ ? std::unique_lock(lock) : std::unique_lock<std::mutex>();
  }
  [[nodiscard]] error acquire_locked(std::size_t loop, const slot& wanted,
                                     const request_slots::limits& max);
  void release_locked(std::size_t loop, const slot& held);
  template <class Candidate, class Order>
  [[nodiscard]] std::optional<location> choose(const Candidate& candidate_of,
                                               const Order& precedes);

  std::vector<member> members_;
  const bool is_shared_;
  std::atomic<std::uint64_t> bytes_ = 0;
  std::mutex eviction_lock_;  // is taken before any other
  std::mutex slots_lock_;
  slot_map all_slots_;  // the sum over all members; empty if there is only one
};

}  // namespace troupe::http

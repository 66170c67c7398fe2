#pragma once

#include <atomic>
#include <cstdint>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class any_keyed_worker;
class entity_cell;
class lane;
class residents;
struct key_message;

/// The stay of one entity on a loop. See `residents`.
///
///   open -> closed -> recalled        Each step is taken under the lock of the cell, and none is taken back.
struct residence {
  enum class state : std::uint8_t {
    open,     // Its mailbox is empty, so the handlers of the loop may send past that.
    closed,   // Its mailbox has later messages. Those that the loop has still run.
    recalled  // Somebody may have changed the entity, so none of them does.
  };

  [[nodiscard]] state status() const noexcept { return reached.load(std::memory_order_relaxed); }
  void advance(state later) noexcept;

  entity_cell* cell = nullptr;  // null once it has been evicted
  any_keyed_worker* object = nullptr;
  lane* runner = nullptr;
  residents* owner = nullptr;
  residence* next = nullptr;        // among the changed or the spare ones
  key_message* returned = nullptr;  // during its eviction, the latest first
  std::uint32_t messages = 0;       // that the loop has for it; only its thread uses this
  std::atomic<state> reached = state::open;
};

/// The lock of a cell. Whoever takes it recalls the entity from the loop on which that resides, unless it does so quietly.
class cell_mutex {
 public:
  void lock() noexcept {
    lock_.lock();
    advance_home(residence::state::recalled);
  }
  /// For one that changes only the timers, or that closes the residence if it adds a message.
  void lock_quietly() noexcept { lock_.lock(); }
  void unlock() noexcept { lock_.unlock(); }

  /// Without the lock, only the loop that it belongs to may use the result.
  [[nodiscard]] residence* home() const noexcept { return home_.load(std::memory_order_relaxed); }
  /// A hint for a sender, which needs no lock.
  [[nodiscard]] bool has_open_home() const noexcept {
    return is_open_.load(std::memory_order_relaxed);
  }
  // These need the lock.
  void set_home(residence* next, bool is_open) noexcept {
    home_.store(next, std::memory_order_relaxed);
    is_open_.store(is_open, std::memory_order_relaxed);
  }
  void advance_home(residence::state next) noexcept {
    if (residence* const current = home()) [[unlikely]] {
      is_open_.store(false, std::memory_order_relaxed);
      current->advance(next);
    }
  }

 private:
  std::atomic<residence*> home_ = nullptr;
  spin_lock lock_;
  std::atomic<bool> is_open_ = false;
};

}  // namespace troupe::detail

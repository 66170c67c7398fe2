#pragma once

#include <troupe/ids.hpp>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/service/keys/cell_mutex.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// Holds a lock that only a loop with siblings needs.
class optional_lock {
 public:
  optional_lock(spin_lock& lock, bool is_needed) noexcept : lock_(is_needed ? &lock : nullptr) {
    if (lock_ != nullptr) lock_->lock();
  }
  ~optional_lock() {
    if (lock_ != nullptr) lock_->unlock();
  }
  optional_lock(const optional_lock&) = delete;
  optional_lock& operator=(const optional_lock&) = delete;

 private:
  spin_lock* lock_;
};

/// The entities that stay `running` on one hot loop between their messages, and the queue of those messages. A send from one
/// handler of the loop to a resident takes no lock. docs/design/entities.md has the rules.
///
/// Only the thread of the loop calls it, apart from `rescue`, `size` and `note_change`. `lock_` keeps `rescue` away from
/// the head of the queue. It is taken before that of a cell, and not at all by a loop without siblings, which nobody rescues.
class residents {
 public:
  static constexpr std::size_t capacity = 512;  // of entities, and of messages

  struct entry {
    residence* home = nullptr;
    key_message* message = nullptr;  // null if it has run, or has gone back to its mailbox
  };

  explicit residents(bool has_siblings) noexcept : has_siblings_(has_siblings) {}

  // For senders.
  /// Null unless the entity with this lock is an open resident of this loop, and the queue has room.
  [[nodiscard]] residence* find_open(const cell_mutex& cell) noexcept {
    residence* const home = cell.home();
    const std::uintptr_t offset =
        reinterpret_cast<std::uintptr_t>(home) - reinterpret_cast<std::uintptr_t>(homes_.data());
    if (offset >= sizeof homes_ || home->status() != residence::state::open || !has_room())
        [[unlikely]]
      return nullptr;
    if (home == nullptr) std::unreachable();
    return home;
  }
  void push(residence& home, key_message& message) noexcept {
    const std::size_t tail = tail_.load(std::memory_order_relaxed);
    queue_[tail % capacity] = {&home, &message};
    tail_.store(tail + 1, std::memory_order_release);
    ++home.messages;
  }
  /// Takes back the latest `push`. Returns false if `rescue` has delivered its message.
  [[nodiscard]] bool withdraw_last() noexcept;

  // For a lane that has claimed an entity, under the lock of that. `push` may come between the last two.
  [[nodiscard]] bool has_room() const noexcept { return size() < capacity; }
  [[nodiscard]] bool is_full() const noexcept { return count() == capacity; }
  [[nodiscard]] residence& prepare(entity_cell& cell, lane& runner) noexcept;
  void admit(residence& home) noexcept;

  // For the loop.
  [[nodiscard]] std::size_t size() const noexcept {
    return tail_.load(std::memory_order_relaxed) - head_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] bool has_changes() const noexcept {
    return changed_.load(std::memory_order_relaxed) != nullptr;
  }
  /// Returns the first entry that has a message, or null. It stays in the queue, and `rescue` leaves its entity alone until
  /// the next call of this or of `pause`.
  [[nodiscard]] entry* next() noexcept {
    const optional_lock hold(lock_, has_siblings_);
    const std::size_t tail = tail_.load(std::memory_order_relaxed);
    std::size_t head = head_.load(std::memory_order_relaxed) + std::exchange(popped_, 0);
    for (; head != tail; ++head) {
      entry& first = queue_[head % capacity];
      if (first.message == nullptr) [[unlikely]]
        continue;
      head_.store(head, std::memory_order_relaxed);
      current_ = first.home;
      return &first;
    }
    head_.store(head, std::memory_order_relaxed);
    current_ = nullptr;
    return nullptr;
  }
  /// For the result of `next`, whose message has run.
  void pop(entry& first) noexcept {
    first.message = nullptr;
    popped_ = 1;
  }
  void pause() noexcept;
  /// Their messages go back to their mailboxes, ahead of those there, and the entities are free. All three may run
  /// destructors of the program.
  void evict(residence& home, time_point now);
  /// For those that were recalled, or are closed and have no message here.
  void evict_changed(time_point now);
  void evict_all(time_point now);
  /// For the only message of a resident, whose handler may suspend. The entity is no resident any more, and stays running.
  [[nodiscard]] entity_cell& depart(entry& only, time_point now) noexcept;

  /// For another thread, if the loop has not noticed a tick for a whole period: evicts all but the entity that it runs.
  void rescue(time_point now);
  /// For any thread, once for each residence.
  void note_change(residence& home) noexcept;

 private:
  [[nodiscard]] std::size_t count() const noexcept {
    return count_.load(std::memory_order_relaxed);
  }
  // These need the lock.
  /// Moves the messages of the residences for which `leaves` is true to their `returned`.
  template <class Test>
  void collect(const Test& leaves) noexcept;
  /// Returns the cell, which is still running, and locked.
  [[nodiscard]] static entity_cell& vacate(residence& home, time_point now) noexcept;
  [[nodiscard]] std::vector<entity_cell*> vacate_all_but(const residence* spared, time_point now);

  const bool has_siblings_;
  spin_lock lock_;
  const residence* current_ = nullptr;
  std::size_t popped_ = 0;  // entries that `head_` has not passed yet
  std::atomic<std::size_t> head_ = 0;
  std::atomic<std::size_t> tail_ = 0;
  std::atomic<std::size_t> count_ = 0;  // of `homes_` that were used since `evict_all`
  residence* spare_ = nullptr;
  std::atomic<residence*> changed_ = nullptr;
  std::array<entry, capacity> queue_;
  std::array<residence, capacity> homes_;
};

}  // namespace troupe::detail

#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <tuple>
#include <vector>

namespace troupe::detail {

/// The base of all that a `timer_schedule` takes. It is in one schedule at a time, which alone uses this.
struct scheduled_item {
  static constexpr std::size_t unscheduled = SIZE_MAX;

  std::size_t position = unscheduled;
};

/// Items by the time at which they are due, and then in the order in which that was set. It is a binary heap that does not
/// own its items, and allocates nothing for one of them. It has no clock.
///
/// Not thread-safe: its owner locks it.
template <class Item>
class timer_schedule {
 public:
  /// Adds the item, or changes its time.
  void set(Item& item, time_point due) {
    if (item.position == scheduled_item::unscheduled) {
      item.position = entries_.size();
      entries_.emplace_back();
    }
    settle(item.position, {due, ++sequence_, &item});
  }
  /// Has no effect on an item that is not scheduled.
  void remove(Item& item) noexcept {
    const std::size_t position = item.position;
    if (position == scheduled_item::unscheduled) return;
    item.position = scheduled_item::unscheduled;
    const entry last = entries_.back();
    entries_.pop_back();
    if (position < entries_.size()) settle(position, last);
  }

  /// `time_point::max()` if it is empty.
  [[nodiscard]] time_point next_due() const noexcept {
    return entries_.empty() ? time_point::max() : entries_.front().due;
  }
  /// Removes the first item if it is due at `now` or before. Otherwise it returns null.
  [[nodiscard]] Item* take_due(time_point now) noexcept {
    if (entries_.empty() || entries_.front().due > now) return nullptr;
    Item* const item = entries_.front().item;
    remove(*item);
    return item;
  }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }

 private:
  struct entry {
    time_point due;
    std::uint64_t sequence = 0;
    Item* item = nullptr;

    [[nodiscard]] bool precedes(const entry& other) const noexcept {
      return std::tie(due, sequence) < std::tie(other.due, other.sequence);
    }
  };

  /// Fills the gap at `position`, and moves it up or down until the order holds.
  void settle(std::size_t position, const entry& added) noexcept {
    while (position > 0 && added.precedes(entries_[(position - 1) / 2])) {
      put(position, entries_[(position - 1) / 2]);
      position = (position - 1) / 2;
    }
    for (std::size_t child = 2 * position + 1; child < entries_.size(); child = 2 * position + 1) {
      if (child + 1 < entries_.size() && entries_[child + 1].precedes(entries_[child])) ++child;
      if (!entries_[child].precedes(added)) break;
      put(position, entries_[child]);
      position = child;
    }
    put(position, added);
  }
  void put(std::size_t position, const entry& moved) noexcept {
    entries_[position] = moved;
    moved.item->position = position;
  }

  std::vector<entry> entries_;
  std::uint64_t sequence_ = 0;
};

}  // namespace troupe::detail

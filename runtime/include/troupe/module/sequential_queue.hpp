#pragma once

#include <deque>
#include <utility>

namespace troupe {

/// Handles items strictly one after another, in the order in which they were added.
///
/// Handling an item may add further items. They are not handled recursively but wait for their
/// turn, because their number is not bounded and the stack is.
template <class Item>
class sequential_queue {
 public:
  /// Adds an item. Unless an item is being handled already, calls `handle(Item)` for this one and
  /// for all that are added meanwhile. If `handle` throws, the remaining items are dropped and the
  /// exception is passed on.
  template <class Handle>
  void add(Item item, Handle handle) {
    items_.push_back(std::move(item));
    if (handling_) return;
    const running mark(*this);
    while (!items_.empty()) {
      Item next = std::move(items_.front());
      items_.pop_front();
      handle(std::move(next));
    }
  }

 private:
  /// Marks the queue as busy while it exists.
  class running {
   public:
    explicit running(sequential_queue& queue) : queue_(queue) { queue_.handling_ = true; }
    running(const running&) = delete;
    running& operator=(const running&) = delete;
    ~running() {
      queue_.items_.clear();
      queue_.handling_ = false;
    }

   private:
    sequential_queue& queue_;
  };

  std::deque<Item> items_;
  bool handling_ = false;
};

}  // namespace troupe

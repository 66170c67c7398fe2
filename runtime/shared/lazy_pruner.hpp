#pragma once

#include <cstddef>

namespace troupe::detail {

/// Erases the dead entries of one container whenever its size has doubled, so that an insertion costs constant time
/// on average. Readers must skip dead entries.
class lazy_pruner {
 public:
  template <class Container, class Predicate>
  void prune(Container& entries, Predicate is_dead) {
    if (entries.size() < next_size_) return;
    erase_if(entries, is_dead);
    next_size_ = 2 * entries.size();
  }

 private:
  std::size_t next_size_ = 0;
};

}  // namespace troupe::detail

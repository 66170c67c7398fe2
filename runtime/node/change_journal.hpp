#pragma once

#include <troupe/module/node_history.hpp>

#include <algorithm>
#include <deque>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace troupe::detail {

using troupe::node_change;

/// The latest changes of a node. Of one kind and subject it keeps only the last, so that an actor that
/// crashes all the time does not displace a rollout. Thread-safe.
class change_journal {
 public:
  static constexpr std::size_t max_changes = 256;
  static constexpr std::size_t max_text_bytes = 512;

  void add(node_change change) {
    if (change.text.size() > max_text_bytes) change.text.resize(max_text_bytes);
    const std::lock_guard hold(lock_);
    std::erase_if(changes_, [&](const node_change& earlier) {
      return earlier.type == change.type && earlier.subject == change.subject;
    });
    if (changes_.size() == max_changes) {
      const auto restart =
          std::ranges::find(changes_, node_change::kind::restart, &node_change::type);
      changes_.erase(restart != changes_.end() ? restart : changes_.begin());
    }
    changes_.push_back(std::move(change));
  }

  /// The oldest first.
  [[nodiscard]] std::vector<node_change> since(time_point start) const {
    const std::lock_guard hold(lock_);
    std::vector<node_change> out;
    for (const node_change& change : changes_) {
      if (change.time >= start) out.push_back(change);
    }
    return out;
  }

 private:
  mutable std::mutex lock_;
  std::deque<node_change> changes_;
};

}  // namespace troupe::detail

#pragma once

#include <any>
#include <memory>
#include <utility>

namespace troupe {

/// Keeps state that must outlive an actor. The first incarnation creates it, and each later one
/// receives it.
class heir_slot {
 public:
  /// Returns the state that the previous incarnation left, or a new T(args...). The state is also
  /// created anew while the old one is still in use, because a killed actor may end late and an
  /// heir may have only one owner at a time. The caller must repair state that was left
  /// half-written.
  template <class T, class... Args>
  [[nodiscard]] std::shared_ptr<T> get(Args&&... args) {
    auto* held = std::any_cast<std::shared_ptr<T>>(&held_);
    if (held != nullptr && held->use_count() == 1) return *held;
    has_lost_state_ = held != nullptr;
    auto fresh = std::make_shared<T>(std::forward<Args>(args)...);
    held_ = fresh;
    return fresh;
  }

  /// True until the first `get`.
  [[nodiscard]] bool is_empty() const noexcept { return !held_.has_value(); }
  /// Returns true once after `get` has replaced a state that was still in use.
  [[nodiscard]] bool take_loss() noexcept { return std::exchange(has_lost_state_, false); }

 private:
  std::any held_;
  bool has_lost_state_ = false;
};

}  // namespace troupe

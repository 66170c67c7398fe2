#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <utility>
#include <vector>

namespace troupe::resilience {

/// Stores at most `capacity` values under keys that are never reused. Finding a value costs O(1).
/// Pure.
///
/// A key consists of the slot's index + 1 (low half) and of how often the slot was used before
/// (high half). The key of an erased value therefore finds nothing, even if its slot is in use
/// again.
template <class T>
class slot_table {
 public:
  using key = strong_id<slot_table>;

  explicit slot_table(std::uint32_t capacity) : capacity_(capacity) {}

  /// Returns the key of the value, or an empty key if the table is full.
  key insert(T value) {
    if (full()) return {};
    if (free_.empty()) {
      free_.push_back(static_cast<std::uint32_t>(slots_.size()));
      slots_.emplace_back();
    }
    const auto index = free_.back();
    free_.pop_back();
    auto& slot = slots_[index];
    slot.value = std::move(value);
    slot.taken = true;
    ++size_;
    return key_of(index);
  }

  [[nodiscard]] T* find(key wanted) noexcept {
    const auto index = static_cast<std::uint32_t>(wanted.value) - 1U;
    if (!wanted || index >= slots_.size()) return nullptr;
    auto& slot = slots_[index];
    return slot.taken && key_of(index) == wanted ? &slot.value : nullptr;
  }

  /// Returns whether there was a value with this key.
  bool erase(key wanted) {
    if (find(wanted) == nullptr) return false;
    const auto index = static_cast<std::uint32_t>(wanted.value) - 1U;
    slots_[index].taken = false;
    ++slots_[index].uses;
    free_.push_back(index);
    --size_;
    return true;
  }

  void clear() {
    for (std::uint32_t index = 0; index < slots_.size(); ++index) erase(key_of(index));
  }

  /// Calls `visit(key, value)` for each value, ordered by slot.
  template <class Visit>
  void for_each(Visit visit) {
    for (std::uint32_t index = 0; index < slots_.size(); ++index) {
      if (slots_[index].taken) visit(key_of(index), slots_[index].value);
    }
  }

  [[nodiscard]] std::uint32_t size() const noexcept { return size_; }
  [[nodiscard]] bool full() const noexcept { return size_ >= capacity_; }

 private:
  struct entry {
    T value{};
    std::uint32_t uses = 0;
    bool taken = false;
  };

  [[nodiscard]] key key_of(std::uint32_t index) const noexcept {
    return {(std::uint64_t{slots_[index].uses} << 32U) | (std::uint64_t{index} + 1)};
  }

  std::uint32_t capacity_;
  std::vector<entry> slots_;
  std::vector<std::uint32_t> free_;
  std::uint32_t size_ = 0;
};

}  // namespace troupe::resilience

#pragma once

#include <troupe/spare_memory.hpp>

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace troupe::cluster {

/// Values by numbers that mostly come and go in their order. Neighbours share a chunk, so one that stays keeps little memory.
template <class T>
class number_window {
 public:
  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }

  /// The number must be new.
  void add(std::uint64_t number, T value) {
    const std::uint64_t index = number / chunk_size;
    const bool is_in_last = !chunks_.empty() && chunks_.rbegin()->first == index;
    chunk& part = is_in_last ? chunks_.rbegin()->second : chunks_[index];
    part.used |= bit_of(number);
    part.values.at(number % chunk_size) = std::move(value);
    ++size_;
  }
  /// Null if it lacks the number.
  [[nodiscard]] const T* find(std::uint64_t number) const {
    const auto found = chunks_.find(number / chunk_size);
    const bool is_used = found != chunks_.end() && (found->second.used & bit_of(number)) != 0;
    return is_used ? &found->second.values.at(number % chunk_size) : nullptr;
  }
  /// It must have the number.
  void erase(std::uint64_t number) {
    const auto found = chunks_.find(number / chunk_size);
    if ((found->second.used &= ~bit_of(number)) == 0) chunks_.erase(found);
    --size_;
  }
  /// In their order.
  [[nodiscard]] std::vector<std::uint64_t> numbers() const {
    std::vector<std::uint64_t> all;
    for (const auto& [index, part] : chunks_) {
      for (std::uint64_t left = part.used; left != 0; left &= left - 1)
        all.push_back((index * chunk_size) + static_cast<std::uint64_t>(std::countr_zero(left)));
    }
    return all;
  }

 private:
  static constexpr std::uint64_t chunk_size = 64;

  struct chunk {
    std::uint64_t used = 0;
    std::array<T, chunk_size> values = {};
  };

  [[nodiscard]] static std::uint64_t bit_of(std::uint64_t number) noexcept {
    return std::uint64_t{1} << (number % chunk_size);
  }

  std::map<std::uint64_t, chunk, std::less<>,
           detail::spare_allocator<std::pair<const std::uint64_t, chunk>>>
      chunks_;
  std::size_t size_ = 0;
};

}  // namespace troupe::cluster

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <new>
#include <utility>

namespace troupe::detail {

/// Spare blocks of one thread for its next messages, since the allocator would take an eighth of a send. They are whole cache
/// lines, so that the messages of different threads share none. A burst gets memory of the exact size, which is denser.
class message_memory {
 public:
  /// Returns null if it has no block for so many bytes.
  [[nodiscard]] void* take(std::size_t bytes) noexcept {
    if (bytes > max_bytes) [[unlikely]]
      return nullptr;
    size_class& spare = classes_[index_of(bytes)];
    if (spare.first == nullptr) [[unlikely]]
      return nullptr;
    ++spare.room;
    return std::exchange(spare.first, spare.first->next);
  }
  /// For a block that `take` has returned on any thread.
  void put(void* memory, std::size_t bytes) noexcept {
    size_class& spare = classes_[index_of(bytes)];
    if (spare.room == 0) [[unlikely]]
      return discard(memory);
    --spare.room;
    spare.first = ::new (memory) block{spare.first};
  }
  /// For a message that had none. It may get one for the next time.
  void note_lack(std::size_t bytes) noexcept {
    if (bytes <= max_bytes && (!has_begun_ || classes_[index_of(bytes)].room > 0)) add_block(bytes);
  }

 private:
  static constexpr std::size_t step = 64;
  static constexpr std::size_t max_bytes = 320;

  struct block {
    block* next;
  };
  struct size_class {
    block* first = nullptr;
    std::uint32_t room = 0;  // It is 0 before `begin`, and after the end of the thread.
  };
  class thread_end;

  [[nodiscard]] static constexpr std::size_t index_of(std::size_t bytes) noexcept {
    return (bytes + step - 1) / step;
  }
  void begin() noexcept;
  void discard(void* memory) noexcept;
  void add_block(std::size_t bytes) noexcept;

  std::array<size_class, max_bytes / step + 1> classes_ = {};
  bool has_begun_ = false;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local message_memory message_memory_of_thread;

}  // namespace troupe::detail

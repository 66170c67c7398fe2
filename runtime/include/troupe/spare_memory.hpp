#pragma once

// Memory for what lives as long as one message: the message, its response, its record and its coroutines.
// The system's allocator would take a fifth of the time of a message.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <utility>

namespace troupe::detail {

/// The blocks that one thread has freed, by their size. Any thread may free a block, and then keeps it. What a thread cannot
/// keep goes to a depot of the process, so that a burst or a thread that only sends finds it there.
class spare_blocks {
 public:
  // The sizes are those that glibc hands out without waste.
  static constexpr std::size_t step = 16;
  static constexpr std::size_t size_count = 96;
  static constexpr std::size_t max_bytes = (size_count * step) - (step / 2);

  struct block {
    block* next;
  };

  [[nodiscard, gnu::always_inline]] void* take(std::size_t bytes) {
    if (bytes > max_bytes) [[unlikely]]
      return ::operator new(bytes);
    size_class& spare = classes_[index_of(bytes)];
    if (spare.first == nullptr) [[unlikely]]
      return refill(index_of(bytes));
    ++spare.room;
    return std::exchange(spare.first, spare.first->next);
  }
  /// `bytes` is what `take` has got.
  [[gnu::always_inline]] void put(void* memory, std::size_t bytes) noexcept {
    if (bytes > max_bytes) [[unlikely]]
      return ::operator delete(memory);
    size_class& spare = classes_[index_of(bytes)];
    if (spare.room == 0) [[unlikely]]
      return spill(memory, index_of(bytes));
    --spare.room;
    spare.first = ::new (memory) block{spare.first};
  }
  /// Returns the blocks of the depot to the system's allocator. For any thread.
  static void trim() noexcept;

  [[nodiscard]] static constexpr std::size_t size_of(std::size_t index) noexcept {
    return (index * step) + (step / 2);
  }

 private:
  struct size_class {
    block* first = nullptr;
    std::size_t room = 0;  // It is 0 before `begin`, and after the end of the thread.
  };

  [[nodiscard]] static constexpr std::size_t index_of(std::size_t bytes) noexcept {
    return (bytes + (step / 2) - 1) / step;
  }
  [[nodiscard]] void* refill(std::size_t index);
  void spill(void* memory, std::size_t index) noexcept;
  void begin() noexcept;
  void end() noexcept;

  std::array<size_class, size_count> classes_ = {};
  bool has_begun_ = false;
  bool has_ended_ = false;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
extern constinit thread_local spare_blocks blocks_of_thread;

template <class T>
struct spare_allocator {
  using value_type = T;

  spare_allocator() = default;
  template <class Other>
  // NOLINTNEXTLINE(google-explicit-constructor): allocators convert
  spare_allocator(const spare_allocator<Other>& /*other*/) noexcept {}

  [[nodiscard]] static T* allocate(std::size_t count) {
    if constexpr (alignof(T) > alignof(std::max_align_t)) {
      return std::allocator<T>().allocate(count);
    } else {
      return static_cast<T*>(blocks_of_thread.take(count * sizeof(T)));
    }
  }
  static void deallocate(T* memory, std::size_t count) noexcept {
    if constexpr (alignof(T) > alignof(std::max_align_t)) {
      std::allocator<T>().deallocate(memory, count);
    } else {
      blocks_of_thread.put(memory, count * sizeof(T));
    }
  }
  friend bool operator==(spare_allocator /*a*/, spare_allocator /*b*/) noexcept { return true; }
};

/// The base of a class whose objects `new` puts into such blocks.
struct transient {
  // NOLINTNEXTLINE(misc-new-delete-overloads): the one with the size is its partner
  [[nodiscard, gnu::always_inline]] static void* operator new(std::size_t bytes) {
    return blocks_of_thread.take(bytes);
  }
  [[gnu::always_inline]] static void operator delete(void* memory, std::size_t bytes) noexcept {
    blocks_of_thread.put(memory, bytes);
  }
};

/// Like `std::make_shared`.
template <class T, class... Argument>
[[nodiscard]] std::shared_ptr<T> make_transient(Argument&&... arguments) {
  return std::allocate_shared<T>(spare_allocator<std::byte>(),
                                 std::forward<Argument>(arguments)...);
}

}  // namespace troupe::detail

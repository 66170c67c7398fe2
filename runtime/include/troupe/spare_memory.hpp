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

/// The blocks that one thread has freed, by their size. Any thread may free a block, and then keeps it.
class spare_blocks {
 public:
  [[nodiscard]] void* take(std::size_t bytes) {
    if (bytes > max_bytes) [[unlikely]]
      return ::operator new(bytes);
    const std::size_t index = index_of(bytes);
    size_class& spare = classes_[index];
    if (spare.first == nullptr) [[unlikely]]
      return ::operator new(size_of(index));
    ++spare.room;
    return std::exchange(spare.first, spare.first->next);
  }
  /// `bytes` is what `take` has got.
  void put(void* memory, std::size_t bytes) noexcept {
    if (bytes > max_bytes || classes_[index_of(bytes)].room == 0) [[unlikely]]
      return discard(memory);
    size_class& spare = classes_[index_of(bytes)];
    --spare.room;
    spare.first = ::new (memory) block{spare.first};
  }

 private:
  // The sizes are those that glibc hands out without waste.
  static constexpr std::size_t step = 16;
  static constexpr std::size_t size_count = 96;
  static constexpr std::size_t max_bytes = (size_count * step) - (step / 2);
  // AddressSanitizer must see each block end.
#if __has_feature(address_sanitizer)
  static constexpr std::size_t spare_bytes_of_size = 0;
#else
  static constexpr std::size_t spare_bytes_of_size = std::size_t{64} * 1024;
#endif

  struct block {
    block* next;
  };
  struct size_class {
    block* first = nullptr;
    std::size_t room = 0;  // It is 0 before the first `discard`, and after the end of the thread.
  };

  [[nodiscard]] static constexpr std::size_t index_of(std::size_t bytes) noexcept {
    return (bytes + (step / 2) - 1) / step;
  }
  [[nodiscard]] static constexpr std::size_t size_of(std::size_t index) noexcept {
    return (index * step) + (step / 2);
  }
  [[gnu::noinline]] void discard(void* memory) noexcept {
    ::operator delete(memory);
    if (!std::exchange(has_begun_, true)) [[unlikely]]
      begin();
  }
  [[gnu::noinline, gnu::cold]] void begin() noexcept {
    static thread_local const std::unique_ptr<spare_blocks, void (*)(spare_blocks*)> thread_end(
        this, [](spare_blocks* own) { own->end(); });
    for (std::size_t index = 0; index < size_count; ++index)
      classes_[index].room = spare_bytes_of_size / size_of(index);
  }
  void end() noexcept {
    for (size_class& spare : classes_) {
      spare.room = 0;
      while (spare.first != nullptr)
        ::operator delete(std::exchange(spare.first, spare.first->next));
    }
  }

  std::array<size_class, size_count> classes_ = {};
  bool has_begun_ = false;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local spare_blocks blocks_of_thread;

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

/// Like `std::make_shared`.
template <class T, class... Argument>
[[nodiscard]] std::shared_ptr<T> make_transient(Argument&&... arguments) {
  return std::allocate_shared<T>(spare_allocator<std::byte>(),
                                 std::forward<Argument>(arguments)...);
}

}  // namespace troupe::detail

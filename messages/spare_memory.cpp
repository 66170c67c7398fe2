#include <troupe/spare_memory.hpp>

#include <array>
#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <new>
#include <utility>

namespace troupe::detail {
namespace {

using block = spare_blocks::block;

// AddressSanitizer must see each block end.
#if __has_feature(address_sanitizer)
constexpr std::size_t bytes_of_batch = 0;
#else
constexpr std::size_t bytes_of_batch = std::size_t{32} * 1024;
#endif
constexpr std::size_t max_batches = 2048;

std::size_t blocks_in_batch(std::size_t index) noexcept {
  return bytes_of_batch / spare_blocks::size_of(index);
}

void free_all(block* first) noexcept {
  while (first != nullptr) ::operator delete(std::exchange(first, first->next));
}

/// Full batches of blocks, by their size. It has a mutex because any thread of the process may free a message.
class block_depot {
 public:
  /// Returns false if it is full.
  [[nodiscard]] bool put(std::size_t index, block* first) noexcept {
    const std::scoped_lock hold(lock_);
    if (free_ == nullptr && used_ == magazines_.size()) return false;
    magazine& own = free_ != nullptr ? *std::exchange(free_, free_->next) : magazines_[used_++];
    own = {first, by_size_[index].load(std::memory_order_relaxed)};
    by_size_[index].store(&own, std::memory_order_relaxed);
    return true;
  }
  [[nodiscard]] block* take(std::size_t index) noexcept {
    if (by_size_[index].load(std::memory_order_relaxed) == nullptr) return nullptr;
    const std::scoped_lock hold(lock_);
    magazine* const own = by_size_[index].load(std::memory_order_relaxed);
    if (own == nullptr) return nullptr;
    by_size_[index].store(std::exchange(own->next, free_), std::memory_order_relaxed);
    free_ = own;
    return own->first;
  }

 private:
  struct magazine {
    block* first = nullptr;
    magazine* next = nullptr;
  };

  std::mutex lock_;
  std::array<std::atomic<magazine*>, spare_blocks::size_count> by_size_ = {};
  std::array<magazine, max_batches> magazines_ = {};
  std::size_t used_ = 0;
  magazine* free_ = nullptr;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): like the allocator behind it
constinit block_depot depot;

}  // namespace

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
constinit thread_local spare_blocks blocks_of_thread;

void* spare_blocks::refill(std::size_t index) {
  if (!has_begun_) begin();
  block* const batch = has_ended_ ? nullptr : depot.take(index);
  if (batch == nullptr) return ::operator new(size_of(index));
  classes_[index] = {.first = batch->next, .room = blocks_in_batch(index) + 1};
  return batch;
}

// A thread keeps up to two batches, so that one which takes and frees in turns does not go to the depot each time.
void spare_blocks::spill(void* memory, std::size_t index) noexcept {
  if (!has_begun_) begin();
  if (has_ended_) return ::operator delete(memory);
  size_class& spare = classes_[index];
  if (spare.room == 0) {
    block* last = spare.first;
    for (std::size_t count = 1; count < blocks_in_batch(index); ++count) last = last->next;
    block* const batch = std::exchange(spare.first, std::exchange(last->next, nullptr));
    if (!depot.put(index, batch)) free_all(batch);
    spare.room = blocks_in_batch(index);
  }
  --spare.room;
  spare.first = ::new (memory) block{spare.first};
}

void spare_blocks::begin() noexcept {
  has_begun_ = true;
  has_ended_ = bytes_of_batch == 0;
  if (has_ended_) return;
  static thread_local const std::unique_ptr<spare_blocks, void (*)(spare_blocks*)> thread_end(
      this, [](spare_blocks* own) { own->end(); });
  for (std::size_t index = 0; index < size_count; ++index)
    classes_[index].room = 2 * blocks_in_batch(index);
}

void spare_blocks::end() noexcept {
  has_ended_ = true;
  for (size_class& spare : classes_) free_all(std::exchange(spare, {}).first);
}

void spare_blocks::trim() noexcept {
  for (std::size_t index = 0; index < size_count; ++index) {
    while (block* const batch = depot.take(index)) free_all(batch);
  }
}

}  // namespace troupe::detail

#pragma once

#include <sys/mman.h>

#include <bit>
#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::detection {

/// Asks for huge pages where a block fills one. A look-up in a large table otherwise spends much of its time on
/// finding the page.
template <class Item>
struct huge_page_allocator {
  using value_type = Item;
  static constexpr std::size_t page_bytes = std::size_t{2} << 20U;

  [[nodiscard]] Item* allocate(std::size_t count) {
    const std::size_t bytes = count * sizeof(Item);
    if (bytes < page_bytes) return std::allocator<Item>().allocate(count);
    void* block = ::operator new(bytes, std::align_val_t{page_bytes});
    ::madvise(block, bytes, MADV_HUGEPAGE);  // If the kernel declines, small pages serve as well.
    return static_cast<Item*>(block);
  }
  void deallocate(Item* block, std::size_t count) noexcept {
    if (count * sizeof(Item) < page_bytes) return std::allocator<Item>().deallocate(block, count);
    ::operator delete(block, std::align_val_t{page_bytes});
  }

  template <class Other>
  explicit huge_page_allocator(const huge_page_allocator<Other>& /*other*/) {}
  huge_page_allocator() = default;
  friend bool operator==(const huge_page_allocator&, const huge_page_allocator&) = default;
};

template <class Item>
using table_vector = std::vector<Item, huge_page_allocator<Item>>;

/// An array that grows without moving its items. Each block is twice as large as the one before it, so an index
/// needs neither a division nor a large map, as it does in `std::deque`. It begins with one item.
template <class Item>
class stable_array {
 public:
  stable_array() { grow(); }
  // A plain copy of a block would lack its spare room.
  stable_array(const stable_array& other) {
    for (std::uint32_t index = 0; index < other.size_; ++index) (*this)[grow()] = other[index];
  }
  stable_array& operator=(const stable_array&) = delete;
  stable_array(stable_array&&) noexcept = default;
  stable_array& operator=(stable_array&&) noexcept = default;
  ~stable_array() = default;

  [[nodiscard]] Item& operator[](std::uint32_t index) {
    const std::size_t block = block_of(index);
    return blocks_[block][index + first_items - (first_items << block)];
  }
  [[nodiscard]] const Item& operator[](std::uint32_t index) const {
    const std::size_t block = block_of(index);
    return blocks_[block][index + first_items - (first_items << block)];
  }

  /// Adds an item and returns its index.
  std::uint32_t grow() {
    const std::size_t block = block_of(size_);
    if (block == blocks_.size()) blocks_.emplace_back().reserve(first_items << block);
    blocks_[block].emplace_back();
    return size_++;
  }

 private:
  static constexpr std::size_t first_items = 4;

  [[nodiscard]] static std::size_t block_of(std::uint32_t index) {
    return static_cast<std::size_t>(63 - std::countl_zero(std::uint64_t{index / first_items + 1}));
  }

  std::vector<table_vector<Item>> blocks_;
  std::uint32_t size_ = 0;
};

}  // namespace troupe::detection

#include "runtime/service/keys/burst_memory.hpp"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <utility>

namespace troupe::detail {
namespace {

constexpr std::size_t block_unit = alignof(std::max_align_t);
constexpr std::size_t max_block_units = UINT8_MAX;

}  // namespace

struct alignas(block_unit) burst_memory::block {
  // Until it is closed, it counts as many messages as could ever fit.
  std::atomic<std::uint32_t> messages = max_block_units;
  // Only the sender uses these.
  std::uint32_t allocated = 0;
  std::uint32_t used_units = 1;
  std::uint32_t units = 0;
};

void burst_memory::count_down(block& used, std::uint32_t count) noexcept {
  if (used.messages.fetch_sub(count, std::memory_order_acq_rel) == count) ::operator delete(&used);
}

void burst_memory::close(burst& its) noexcept {
  if (block* const full = std::exchange(its.open, nullptr))
    count_down(*full, max_block_units - full->allocated);
}

[[gnu::noinline]] burst_memory::place burst_memory::take(burst& its, std::size_t bytes) {
  static_assert(sizeof(block) == block_unit);
  const std::size_t needed = (bytes + block_unit - 1) / block_unit;
  if (needed > max_block_units / 4) return {};
  if (its.open == nullptr || its.open->used_units + needed > its.open->units) [[unlikely]] {
    const std::size_t earlier = its.open != nullptr ? its.open->units : 0;
    const std::size_t units = std::min(std::max(2 * earlier, 1 + (2 * needed)), max_block_units);
    close(its);
    // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): its last message frees it
    its.open = std::construct_at(static_cast<block*>(::operator new(units * block_unit)));
    its.open->units = static_cast<std::uint32_t>(units);
  }
  block& open = *its.open;
  const std::uint32_t offset = open.used_units;
  open.used_units += static_cast<std::uint32_t>(needed);
  ++open.allocated;
  // The lock of the receiver would wait for the stores of the next message.
  const auto* const next = reinterpret_cast<const char*>(&open + open.used_units);
  __builtin_prefetch(next + 32, 1);
  __builtin_prefetch(next + 96, 1);
  return {.memory = &open + offset, .offset = static_cast<std::uint8_t>(offset)};
}

void burst_memory::release(void* memory, std::uint8_t offset) noexcept {
  count_down(*(static_cast<block*>(memory) - offset), 1);
}

[[gnu::noinline]] void burst_memory::begin(burst& its, const void* receiver) noexcept {
#if __has_feature(address_sanitizer)
  has_ended_ = true;  // It must see each message end.
#endif
  if (has_ended_) return;
  static thread_local const std::unique_ptr<burst_memory, void (*)(burst_memory*)> thread_end(
      this, [](burst_memory* own) {
        own->has_ended_ = true;
        for (burst& each : own->bursts_) close(each);
        own->bursts_ = {};
      });
  close(its);
  its.receiver = receiver;
}

}  // namespace troupe::detail

#include "runtime/service/keys/send_run.hpp"

#include <troupe/spare_memory.hpp>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <ranges>
#include <utility>

namespace troupe::detail {

send_run::send_run(const log_context& its_ids, const value_operations& its_operations,
                   std::size_t capacity) noexcept
    : key_message(message_kind::sends, its_ids, nullptr),
      capacity_(static_cast<std::uint32_t>(capacity)) {
  operations = &its_operations;
  is_plain = true;
}

send_run& send_run::make(const log_context& ids, const value_operations& operations,
                         std::size_t capacity) {
  void* const memory = blocks_of_thread.take(sizeof(send_run) + (capacity * operations.bytes));
  return *::new (memory) send_run(ids, operations, capacity);
}

// The other entities of a loop wait for a whole run.
std::size_t send_run::max_capacity(const value_operations& operations) noexcept {
  constexpr std::size_t max_sends = 64;
  return std::min(max_sends, (spare_blocks::max_bytes - sizeof(send_run)) / operations.bytes);
}

[[gnu::noinline]] owned_message send_run::take_first() {
  references_.fetch_add(1, std::memory_order_relaxed);
  const auto end_content = [this](void* content) {
    operations->destroy(content);
    release();
  };
  any_value content(pop(), end_content, spare_allocator<std::byte>());
  return make_message(message_kind::send, ids, nullptr, &content, shared_content);
}

[[gnu::noinline]] void send_run::release() noexcept {
  if (references_.fetch_sub(1, std::memory_order_acq_rel) == 1)
    blocks_of_thread.put(this, sizeof(send_run) + (capacity_ * operations->bytes));
}

void burst::end_run() noexcept {
  next = end = nullptr;
  if (run != nullptr) std::exchange(run, nullptr)->release();
}

[[gnu::noinline]] void burst_table::begin(const void* receiver, std::uint32_t hash) noexcept {
  if (has_ended_) return;
  static thread_local const std::unique_ptr<burst_table, void (*)(burst_table*)> thread_end(
      this, [](burst_table* own) {
        own->has_ended_ = true;
        for (burst& each : own->bursts_ | std::views::join) each.end_run();
        own->bursts_ = {};
      });
  auto& [later, earlier] = bursts_[hash % bursts_.size()];
  earlier.end_run();
  earlier = std::exchange(later, {.receiver = receiver, .request = {}});
}

}  // namespace troupe::detail

#include "runtime/service/keys/message_memory.hpp"

namespace troupe::detail {
namespace {

// AddressSanitizer must see each message end.
#if __has_feature(address_sanitizer) || defined(__SANITIZE_ADDRESS__)
constexpr std::uint32_t max_spare_blocks = 0;
#else
constexpr std::uint32_t max_spare_blocks = 256;  // of each size
#endif

// Processors fetch cache lines in pairs.
constexpr std::size_t block_alignment = 128;

void delete_block(void* memory) noexcept {
  ::operator delete(memory, std::align_val_t{block_alignment});
}

}  // namespace

class message_memory::thread_end {
 public:
  thread_end() = default;
  thread_end(const thread_end&) = delete;
  thread_end& operator=(const thread_end&) = delete;
  ~thread_end() {
    for (size_class& spare : message_memory_of_thread.classes_) {
      spare.room = 0;
      while (spare.first != nullptr) delete_block(std::exchange(spare.first, spare.first->next));
    }
  }
};

void message_memory::begin() noexcept {
  if (std::exchange(has_begun_, true)) return;
  static thread_local const thread_end end;
  for (size_class& spare : classes_) spare.room = max_spare_blocks;
}

[[gnu::noinline]] void message_memory::discard(void* memory) noexcept {
  delete_block(memory);
  begin();
}

[[gnu::noinline]] void message_memory::add_block(std::size_t bytes) noexcept {
  begin();
  const std::size_t size = (bytes + block_alignment - 1) / block_alignment * block_alignment;
  if (void* const memory = ::operator new(size, std::align_val_t{block_alignment}, std::nothrow))
    put(memory, bytes);
}

}  // namespace troupe::detail

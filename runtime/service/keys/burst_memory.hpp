#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace troupe::detail {

/// Memory for the messages that one thread sends to long mailboxes. Those for one receiver lie side by side in a block, so
/// the allocator is asked once for many, and the receiver reads them in a row. They end in their order, so none keeps a
/// block for long. The blocks of a receiver begin small, since its burst may be short.
class burst_memory {
 public:
  /// A burst begins when so many messages wait.
  static constexpr std::size_t min_waiting = 8;

  struct place {
    void* memory = nullptr;   // null unless the receiver has a burst
    std::uint8_t offset = 0;  // for `release`; above 0
  };

  [[nodiscard]] place take(const void* receiver, std::uint32_t hash, std::size_t bytes) {
    burst& its = bursts_[hash % bursts_.size()];
    return its.receiver == receiver ? take(its, bytes) : place();
  }
  void note_burst(const void* receiver, std::uint32_t hash) noexcept {
    burst& its = bursts_[hash % bursts_.size()];
    if (its.receiver != receiver) begin(its, receiver);
  }
  /// For any thread.
  static void release(void* memory, std::uint8_t offset) noexcept;

 private:
  struct block;
  struct burst {
    const void* receiver = nullptr;
    block* open = nullptr;
  };

  [[nodiscard]] static place take(burst& its, std::size_t bytes);
  void begin(burst& its, const void* receiver) noexcept;
  static void close(burst& its) noexcept;
  static void count_down(block& used, std::uint32_t count) noexcept;

  std::array<burst, 256> bursts_ = {};
  bool has_ended_ = false;  // with its thread
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local burst_memory bursts_of_thread;

}  // namespace troupe::detail

#pragma once

#include <troupe/log.hpp>
#include <troupe/service.hpp>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "runtime/service/keys/mailbox.hpp"
#include "runtime/service/keys/owned_message.hpp"

namespace troupe::detail {

/// Plain sends of one thread that follow each other in a mailbox, and have the same type and ids. Their contents lie side by
/// side behind one header, so a burst needs little memory, and its receiver takes many with one lock.
///
/// The sender moves a content into the next place, and then counts it under the lock of the cell if the run is still the
/// last message there. The bounds are asked only for the first. Whoever has taken the run out of its mailbox may change it without a lock.
class send_run final : public key_message {
 public:
  /// Its sender and its receiver must each call `release`.
  [[nodiscard]] static send_run& make(const log_context& ids, const value_operations& operations,
                                      std::size_t capacity);
  /// It is below 2 for a large type.
  [[nodiscard]] static std::size_t max_capacity(const value_operations& operations) noexcept;

  [[nodiscard]] std::size_t capacity() const noexcept { return capacity_; }
  [[nodiscard]] std::byte* place(std::size_t index) noexcept {
    return reinterpret_cast<std::byte*>(this + 1) + (index * operations->bytes);
  }
  [[nodiscard]] void* first_content() const noexcept { return first_; }
  /// It runs a destructor of the program.
  void destroy_first() noexcept { operations->destroy(pop()); }
  /// Returns the first content as a send of its own. It runs no code of the program.
  [[nodiscard]] owned_message take_first();
  /// For any thread.
  void release() noexcept;

 private:
  send_run(const log_context& its_ids, const value_operations& its_operations,
           std::size_t capacity) noexcept;

  [[nodiscard]] void* pop() noexcept {
    --count;
    return std::exchange(first_, first_ + operations->bytes);
  }

  std::byte* first_ = reinterpret_cast<std::byte*>(this + 1);
  std::atomic<std::uint32_t> references_ = 2;
  const std::uint32_t capacity_;
};

/// What one thread knows of its sends to one long mailbox.
struct alignas(64) burst {
  void end_run() noexcept;

  const void* receiver = nullptr;
  send_run* run = nullptr;  // that it may extend
  // Of its latest send. Only a second one like it begins a run.
  const value_operations* operations = nullptr;
  request_id request;
  // The free places of the run.
  std::byte* next = nullptr;
  std::byte* end = nullptr;
};

/// The bursts of one thread, by the hashes of their receivers.
class burst_table {
 public:
  /// A burst begins when so many messages wait.
  static constexpr std::size_t min_waiting = 4;

  /// It may be that of another receiver. Two of them with the same place both keep theirs.
  [[nodiscard]] burst& at(const void* receiver, std::uint32_t hash) noexcept {
    auto& [later, earlier] = bursts_[hash % bursts_.size()];
    return later.receiver == receiver ? later : earlier;
  }
  void begin(const void* receiver, std::uint32_t hash) noexcept;

 private:
  std::array<std::array<burst, 2>, 128> bursts_ = {};
  bool has_ended_ = false;  // with its thread
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
[[gnu::tls_model("local-dynamic")]] inline constinit thread_local burst_table bursts_of_thread;

}  // namespace troupe::detail

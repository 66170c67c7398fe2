#pragma once

#include <cstdint>
#include <vector>

#include <troupe/ids.hpp>
#include "actors/files/bytes.hpp"

namespace troupe::ingest {

/// One message of a pool.
struct pooled_message {
  std::uint64_t order = 0;   // capture position
  std::uint64_t serial = 0;  // breaks ties of `order`
  std::uint64_t source = 0;  // packet or line number
  duration time{0};
  std::uint64_t priority = 0;  // random; the smallest ones are kept
  std::uint32_t flow = 0;
  std::uint32_t block = 0;
  std::uint32_t offset = 0;  // in the block
  std::uint32_t size = 0;
  bool from_a = true;  // sent by the flow's first endpoint
};

/// Keeps messages within a budget. When there are too many, those with the largest random
/// priorities are dropped, so that the rest is a uniform sample of all messages (bottom-k
/// sampling). The sample depends on the seed, but not on when the pool is shrunk.
class message_pool {
 public:
  void add(pooled_message message, byte_view bytes, std::uint64_t seed);
  void shrink(std::uint64_t max_bytes, std::uint64_t max_messages);

  /// Removes messages that were copied to another pool. Does not free the memory of their bytes.
  template <class Predicate>
  void remove_if(Predicate moved) {
    std::erase_if(messages_, [&](const pooled_message& message) {
      if (moved(message)) payload_bytes_ -= message.size;
      return moved(message);
    });
  }

  [[nodiscard]] byte_view bytes_of(const pooled_message& message) const;
  [[nodiscard]] std::vector<pooled_message>& messages() noexcept { return messages_; }
  [[nodiscard]] const std::vector<pooled_message>& messages() const noexcept { return messages_; }
  /// Memory used by the payloads and records of the messages.
  [[nodiscard]] std::uint64_t used_bytes() const noexcept {
    return payload_bytes_ + messages_.size() * sizeof(pooled_message);
  }
  [[nodiscard]] std::uint64_t payload_bytes() const noexcept { return payload_bytes_; }
  /// Counts the messages that were sampled away.
  struct loss {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::uint64_t first_source = 0;
  };
  [[nodiscard]] const loss& dropped() const noexcept { return dropped_; }

 private:
  void store(pooled_message& message, byte_view bytes);
  void drop(const pooled_message& message) noexcept;

  std::vector<pooled_message> messages_;
  std::vector<std::vector<std::uint8_t>> blocks_;  // never larger than reserved
  std::uint64_t payload_bytes_ = 0;
  std::uint64_t threshold_ = ~std::uint64_t{0};  // this priority and larger ones were dropped
  loss dropped_;
};

}  // namespace troupe::ingest

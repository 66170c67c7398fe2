#pragma once

#include <string_view>

#include "messages/cluster.pb.h"

// Writes and reads the columns of a `SendBatch`.

namespace troupe::cluster {

inline constexpr std::size_t max_batch_sends = 1024;
/// Of a batch with more than one send. Each counts with its payload and `bytes_of_send_ids`.
inline constexpr std::size_t max_bytes_of_sends = 128U << 10U;
inline constexpr std::size_t bytes_of_send_ids = 64;

/// The fields are those of a Call. It refers to texts and messages of others.
struct batched_send {
  std::string_view payload;
  std::uint64_t request_id = 0;
  std::uint64_t trace_high = 0;
  std::uint64_t trace_low = 0;
  const wire::TracePosition* position = nullptr;
};

void add_send(wire::SendBatch& batch, const batched_send& send);
[[nodiscard]] inline int count_of(const wire::SendBatch& batch) { return batch.ends_size(); }
/// Whether it has 1 to `max_batch_sends` whole sends.
[[nodiscard]] bool has_whole_sends(const wire::SendBatch& batch, bool has_identities);
/// Whether the call has a batch of 1 to `max_batch_sends` whole sends. The next two need that.
[[nodiscard]] bool has_valid_batch(const wire::Call& call);
[[nodiscard]] batched_send send_at(const wire::SendBatch& batch, int index);
/// Gives the call with what they have in common the payload, the ids and the identity of one send.
void set_send(wire::Call& call, const wire::SendBatch& batch, int index);
void set_send(wire::Call& call, const batched_send& send);

}  // namespace troupe::cluster

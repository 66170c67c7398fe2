#pragma once

// Writes and reads a `SendBundle`.

#include <troupe/ids.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "actors/cluster/calls/open_call.hpp"
#include "actors/cluster/calls/send_batch.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// The first attempt at a batch. It refers to texts and messages of others.
struct outgoing_batch {
  /// The call of its group, without the key. Its `remaining_ns` is the time of each send.
  const std::shared_ptr<const wire::Call>* common = nullptr;
  std::string_view key;
  std::uint64_t sender = 0;
  const batch_receiver* receiver = nullptr;
  std::uint64_t id = 0;
  std::uint64_t tag = 0;  // Its outcome repeats it.
  send_queue* sends = nullptr;
  batch_extent extent;
};

/// Whether sends with this in common may travel in a bundle.
[[nodiscard]] bool fits_bundle(const wire::Call& common, std::size_t max_bytes = 2048);

/// Gathers the batches for one link until that writes its next bytes.
class bundle_writer {
 public:
  /// Whether the bundle would have about `max_bytes` at most with this batch.
  [[nodiscard]] bool has_room(const outgoing_batch& batch, std::size_t max_bytes) const;
  /// Needs `has_room`, or an empty bundle.
  void add(const outgoing_batch& batch, time_point now);
  /// A later bundle tells the peer that this batch will not come again.
  void confirm(std::uint64_t id) { confirmed_.push_back(id); }
  [[nodiscard]] bool empty() const noexcept { return commons_.empty(); }
  /// Adds confirmations that take a small part of `max_bytes`. `clear` must follow.
  [[nodiscard]] const wire::SendBundle& finish(std::size_t max_bytes);
  void clear();

 private:
  [[nodiscard]] std::uint32_t index_of(const std::shared_ptr<const wire::Call>& common);

  wire::SendBundle bundle_;
  std::vector<std::shared_ptr<const wire::Call>> commons_;
  std::size_t bytes_ = 0;
  std::vector<std::uint64_t> confirmed_;
};

/// One batch of a bundle. It refers to that.
struct bundled_batch {
  int common = 0;  // an index of `SendBundle.commons`
  std::string_view key;
  std::uint64_t id = 0;
  std::uint64_t tag = 0;
  // Of `SendBundle.sends`.
  int first = 0;
  int end = 0;
};

[[nodiscard]] int batch_count_of(const wire::SendBundle& bundle);
/// Whether it has batches of whole sends, and nothing else. The next two need that.
[[nodiscard]] bool is_valid(const wire::SendBundle& bundle);
[[nodiscard]] bundled_batch batch_at(const wire::SendBundle& bundle, int index);
/// The call that would have brought this batch alone.
[[nodiscard]] wire::Call call_of(const wire::SendBundle& bundle, const bundled_batch& batch);

}  // namespace troupe::cluster

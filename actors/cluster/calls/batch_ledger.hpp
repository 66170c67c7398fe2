#pragma once

#include <troupe/spare_memory.hpp>
#include <troupe/support/mix.hpp>

#include <optional>
#include <unordered_map>

#include "actors/cluster/calls/replies.hpp"

namespace troupe::cluster {

struct batch_id {
  std::uint64_t sender = 0;  // a node id
  std::uint64_t number = 0;

  bool operator==(const batch_id&) const = default;
};

/// Knows the batches that run on this node or have run, so that each runs once, however often it comes. It keeps an outcome
/// until the sender confirms it, or until no attempt can arrive any more.
class batch_ledger {
 public:
  /// What an attempt gets now.
  struct answer {
    wire::Reply reply;
    reply_callback done = {};  // may be empty
  };

  explicit batch_ledger(const cluster_section& settings);

  /// Returns `nullopt` if the batch begins. Otherwise it takes `done`, and keeps it if the batch still runs.
  [[nodiscard]] std::optional<answer> begin(const wire::SendBatch& sent, time_point deadline,
                                            reply_callback& done);
  /// Returns the reply to the attempt that has begun it, and a later attempt that waits for the same.
  [[nodiscard]] answer finish(batch_id id, int succeeded, std::optional<wire::Reply> failure);
  void expire(time_point now);

 private:
  struct batch {
    time_point expiry = {};
    std::uint32_t losses = 0;  // of its latest attempt
    std::uint32_t succeeded = 0;
    std::unique_ptr<wire::Reply> failure = {};
    bool is_running = false;
    reply_callback later_attempt = {};

    [[nodiscard]] wire::Reply reply() const;
  };

  struct hash {
    std::size_t operator()(batch_id id) const noexcept { return mix(id.sender, id.number); }
  };

  void forget(const wire::SendBatch& sent);
  /// Null if there is no room for a new one.
  [[nodiscard]] batch* find_or_add(batch_id id);

  std::size_t max_batches_;
  std::unordered_map<batch_id, batch, hash, std::equal_to<>,
                     detail::spare_allocator<std::pair<const batch_id, batch>>>
      batches_;
};

}  // namespace troupe::cluster

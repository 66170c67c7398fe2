#pragma once

#include <map>
#include <optional>

#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

/// Knows the batches that run on this node or have run, so that each runs once, however often it comes. It keeps an outcome
/// until the sender confirms it, or until no attempt can arrive any more.
class batch_ledger : public interface {
 public:
  /// What an attempt gets now.
  struct answer {
    wire::Reply reply;
    reply_callback done = {};  // may be empty
  };

  explicit batch_ledger(const cluster_section& settings);

  /// Returns whether the batch is new, and begins. `finish` must follow then.
  [[nodiscard]] virtual bool begin_new(const wire::SendBatch& sent, time_point deadline);
  /// For any attempt. Returns `nullopt` if the batch begins. Otherwise it takes `done`, and keeps it if the batch still runs.
  [[nodiscard]] virtual std::optional<answer> begin(const wire::SendBatch& sent,
                                                    time_point deadline, reply_callback& done);
  /// Returns the reply to the attempt that has begun it, and a later attempt that waits for the same.
  [[nodiscard]] virtual answer finish(const wire::SendBatch& sent, int succeeded,
                                      std::optional<wire::Reply> failure);
  virtual void expire(time_point now);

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

  /// Null if there is no room for a new one.
  [[nodiscard]] batch* find_or_add(const wire::SendBatch& sent);

  std::size_t max_batches_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, batch> batches_;  // by sender and id
};

}  // namespace troupe::cluster

#pragma once

#include <map>
#include <memory>
#include <optional>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Executes each `SendBatch` once, however often it comes. A send begins when the one before it has ended or has released
/// its key, so other senders get their turns between the two. A batch ends at its first failure, or after `max_batch_time`.
///
/// It keeps an outcome until the sender confirms it, or until no attempt can arrive any more.
class incoming_sends {
 public:
  /// No send of a batch begins later than this after the first.
  static constexpr duration max_batch_time = std::chrono::milliseconds(100);

  /// The two ways to a receiver.
  class receivers : public interface {
   public:
    /// See `local_actors::run_sends`. After false, `done` is not called.
    [[nodiscard]] virtual bool run_sends(send_series series, series_callback done) = 0;
    /// For one send, as if it had come alone. A success does not come before it returns.
    virtual void serve_alone(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
                             reply_callback done) = 0;
  };

  incoming_sends(cluster_parts parts, receivers& keys) : parts_(parts), keys_(keys) {}

  /// May call `done` before it returns.
  void serve(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
             reply_callback done);
  void tick();

 private:
  /// It runs while it has `done`, and has ended if it has an outcome otherwise.
  struct batch {
    time_point expiry = {};
    std::uint32_t losses = 0;  // of its latest attempt
    wire::BatchOutcome outcome = {};
    send_series rest = {};
    std::stop_token cancel = {};
    reply_callback done = {};
    std::shared_ptr<time_point> deadline_alone = {};  // while a send is served alone
  };
  using batch_map = std::map<std::pair<std::uint64_t, std::uint64_t>, batch>;  // by sender and id
  using position = batch_map::iterator;

  [[nodiscard]] std::optional<wire::Reply> check(const wire::Call& call);
  [[nodiscard]] bool has_next(const batch& running) const;
  void go_on(position running);
  void serve_next_alone(position running);
  void finish(position running, std::optional<wire::Reply> failure);

  cluster_parts parts_;
  receivers& keys_;
  batch_map batches_;
};

}  // namespace troupe::cluster

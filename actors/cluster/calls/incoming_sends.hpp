#pragma once

#include <list>
#include <memory>
#include <optional>

#include "actors/cluster/calls/batch_ledger.hpp"
#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Executes each `SendBatch` that the `batch_ledger` lets begin, and those for stored keys. A send begins when the one before it has ended or has released
/// its key, so other senders get their turns between the two. A batch ends at its first failure, or after `max_batch_time`.
class incoming_sends {
 public:
  /// No send of a batch begins later than this after the first has ended.
  static constexpr duration max_batch_time = std::chrono::milliseconds(100);

  /// The two ways to a receiver.
  class receivers : public interface {
   public:
    /// See `local_actors::run_sends`. After false, `done` is not called.
    [[nodiscard]] virtual bool run_sends(send_series series, series_callback done) = 0;
    /// For one send, as if it had come alone. Only a repetition may succeed before it returns.
    virtual void serve_alone(arriving_call&& arriving, reply_callback done) = 0;
  };

  incoming_sends(cluster_parts parts, receivers& keys)
      : parts_(parts), keys_(keys), ledger_(parts.context.settings) {}

  /// May call `done` before it returns.
  void serve(wire::Call&& call, time_point deadline, const std::stop_token& cancel,
             reply_callback done);
  void tick();

 private:
  struct batch {
    send_series rest;
    std::stop_token cancel;
    reply_callback done;
    std::shared_ptr<time_point> deadline_alone = {};  // while sends are served alone
    // Those follow `rest.first`. There are several while a stored key commits some and runs the next.
    int begun = 0;
    int open = 0;
    std::optional<std::pair<int, wire::Reply>> failure = {};  // of the first that has one
    wire::ServiceLoad load = {};
  };
  using position = std::list<batch>::iterator;

  void go_on(position running);
  void serve_next_alone(position running);
  void end_alone(position running, int index, wire::Reply&& reply);
  void finish(position running, std::optional<wire::Reply> failure);

  cluster_parts parts_;
  receivers& keys_;
  batch_ledger ledger_;
  std::list<batch> running_;
};

}  // namespace troupe::cluster

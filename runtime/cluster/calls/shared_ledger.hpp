#pragma once

#include <mutex>

#include "actors/cluster/calls/batch_ledger.hpp"

namespace troupe::cluster {

/// A ledger that any thread may use. It has a mutex because links cannot wait for a message.
class shared_ledger final : public batch_ledger {
 public:
  using batch_ledger::batch_ledger;

  void forget(const wire::SendBatch& sent) override {
    const std::lock_guard hold(lock_);
    batch_ledger::forget(sent);
  }
  [[nodiscard]] bool begin_new(batch_id id, time_point deadline) override {
    const std::lock_guard hold(lock_);
    return batch_ledger::begin_new(id, deadline);
  }
  [[nodiscard]] bool try_succeed(batch_id id, int succeeded) override {
    const std::lock_guard hold(lock_);
    return batch_ledger::try_succeed(id, succeeded);
  }
  [[nodiscard]] std::optional<answer> begin(const wire::SendBatch& sent, time_point deadline,
                                            reply_callback& done) override {
    const std::lock_guard hold(lock_);
    return batch_ledger::begin(sent, deadline, done);
  }
  [[nodiscard]] answer finish(batch_id id, int succeeded,
                              std::optional<wire::Reply> failure) override {
    const std::lock_guard hold(lock_);
    return batch_ledger::finish(id, succeeded, std::move(failure));
  }
  void expire(time_point now) override {
    const std::lock_guard hold(lock_);
    batch_ledger::expire(now);
  }

 private:
  std::mutex lock_;
};

}  // namespace troupe::cluster

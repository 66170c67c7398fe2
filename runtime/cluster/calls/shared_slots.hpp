#pragma once

#include <mutex>

#include "actors/cluster/calls/replies.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::cluster {

/// Slots that any thread may use. It has a lock because calls cannot wait for a message.
class shared_slots final : public call_slots {
 public:
  using call_slots::acquire;
  using call_slots::call_slots;

  [[nodiscard]] error acquire(slot wanted, wire::Call::Priority priority) override {
    const std::lock_guard hold(lock_);
    return call_slots::acquire(wanted, priority);
  }
  void release(slot taken) override {
    const std::lock_guard hold(lock_);
    call_slots::release(taken);
  }
  [[nodiscard]] bool is_fair(std::uint64_t calls, std::uint64_t bytes) const override {
    const std::lock_guard hold(lock_);
    return call_slots::is_fair(calls, bytes);
  }
  [[nodiscard]] std::uint64_t size() const override {
    const std::lock_guard hold(lock_);
    return call_slots::size();
  }

 private:
  mutable detail::spin_lock lock_;
};

}  // namespace troupe::cluster

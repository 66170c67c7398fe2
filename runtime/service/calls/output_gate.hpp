#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <mutex>

#include "runtime/service/calls/effect_list.hpp"

namespace troupe::detail {

/// Holds back the effects of one stored entity until the state that has caused them is committed. They leave in their order.
///
/// Thread-safe. It has a mutex because a sender cannot wait for a message.
class output_gate {
 public:
  /// Names the effects of one request.
  using ticket = std::uint64_t;

  /// Whether an effect of this version would have to wait, or would fail.
  [[nodiscard]] bool holds(std::uint64_t version) const;
  /// The effects that wait.
  [[nodiscard]] std::size_t size() const;
  /// For effects that depend only on this version. They end now, or in a later `drain`.
  void pass(std::uint64_t version, effect_list&& effects);
  /// For those of a request that has succeeded, and waits for its own commit. `decide` must follow.
  [[nodiscard]] ticket reserve(effect_list&& effects);

  /// These three return whether `drain` must follow.
  [[nodiscard]] bool decide(ticket reserved, bool is_committed);
  [[nodiscard]] bool confirm(std::uint64_t version);
  [[nodiscard]] bool close();
  /// Ends the effects that no longer wait.
  void drain();

 private:
  static constexpr std::uint64_t undecided = UINT64_MAX;

  struct entry {
    effect_list effects;
    std::uint64_t version = undecided;
    ticket number = 0;
    bool is_undone = false;
  };

  /// Needs the lock.
  [[nodiscard]] bool is_first_free() const;

  mutable std::mutex lock_;
  std::list<entry> waiting_;  // The first one stays while it ends.
  std::size_t size_ = 0;
  std::uint64_t confirmed_ = 0;
  ticket last_ticket_ = 0;
  bool is_draining_ = false;
  bool is_closed_ = false;
};

}  // namespace troupe::detail

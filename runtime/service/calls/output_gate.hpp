#pragma once

#include <troupe/worker.hpp>

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <utility>

namespace troupe::detail {

/// Holds back the calls and sends of one key until the version of the state that their handler saw is committed. They
/// leave in their order.
///
/// Thread-safe. It has a mutex because a sender cannot wait for a message.
class output_gate {
 public:
  static constexpr std::size_t max_outputs = 250'000;
  /// It gets an error if its version will never be confirmed.
  using output = std::function<void(const error&)>;

  /// Whether an output of this version would have to wait, or would fail.
  [[nodiscard]] bool holds(std::uint64_t version) const;
  [[nodiscard]] bool is_full() const;
  /// Calls it now, or in a later `drain`.
  void pass(std::uint64_t version, output next);

  /// These two return whether `drain` must follow.
  [[nodiscard]] bool confirm(std::uint64_t version);
  [[nodiscard]] bool close();
  /// Calls the outputs that no longer wait, which is code of the program.
  void drain();

 private:
  /// Needs the lock.
  [[nodiscard]] bool is_first_free() const;

  mutable std::mutex lock_;
  std::list<std::pair<std::uint64_t, output>> waiting_;  // The first one is empty while it runs.
  std::uint64_t confirmed_ = 0;
  bool is_closed_ = false;
};

/// The state that a handler has begun with, if that was not committed yet.
struct unconfirmed_state {
  std::shared_ptr<output_gate> gate;
  std::uint64_t version = 0;
};

/// Exists while this thread runs code of such a handler. Null stands for any other code.
class unconfirmed_scope {
 public:
  explicit unconfirmed_scope(const unconfirmed_state* seen) noexcept
      : outer_(std::exchange(of_thread, seen)) {}
  ~unconfirmed_scope() { of_thread = outer_; }
  unconfirmed_scope(const unconfirmed_scope&) = delete;
  unconfirmed_scope& operator=(const unconfirmed_scope&) = delete;

  static inline constinit thread_local const unconfirmed_state* of_thread = nullptr;

 private:
  const unconfirmed_state* const outer_;
};

/// Whether a call or send of this thread must pass an `output_gate`.
[[nodiscard]] inline bool is_output_held() {
  const unconfirmed_state* const seen = unconfirmed_scope::of_thread;
  return seen != nullptr && seen->gate->holds(seen->version);
}

}  // namespace troupe::detail

#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <tuple>
#include <utility>
#include <vector>

#include "runtime/service/calls/output_gate.hpp"

namespace troupe::detail {

/// What one attempt at a request of an entity with `save` has emitted. It takes effect with the new state, or not at all
/// (docs/decisions/0110-a-request-takes-effect-as-a-whole.md).
///
/// One thread at a time uses it. Its end drops what it still holds.
struct turn_output {
  static constexpr std::size_t max_effects = 250'000;

  turn_output() = default;
  turn_output(const turn_output&) = delete;
  turn_output& operator=(const turn_output&) = delete;
  ~turn_output();

  /// Whether what leaves now must wait for the commit of an earlier request.
  [[nodiscard]] bool is_gated() const { return gate && gate->holds(version); }
  [[nodiscard]] bool is_full() const {
    return held.size() + (gate ? gate->size() : 0) >= max_effects;
  }
  /// The effects depend on no commit of this request.
  void release();
  /// The same because its handler waits, which may be for one of them. The request is then not repeated.
  void release_for_wait();
  /// For the response of the request.
  [[nodiscard]] std::shared_ptr<turn_output> take();
  /// Drops the effects, for the next request.
  void clear();
  /// They wait at the gate until `confirm`.
  void await_commit() { reserved = gate->reserve(std::move(held)); }
  /// A `drain` of the gate must follow.
  void confirm() { std::ignore = gate->decide(std::exchange(reserved, 0), true); }

  effect_list held;
  std::vector<std::shared_ptr<void>> watch_changes;  // that the cluster commits with the state
  std::shared_ptr<output_gate> gate;                 // of a stored entity
  std::uint64_t version = 0;  // that the handler has begun with, if that may be uncommitted
  output_gate::ticket reserved = 0;
  std::atomic<bool>* has_waited = nullptr;  // of its request
  bool may_wait = false;                    // Its handler suspends or blocks.
  bool has_watch = false;
  bool has_let_out = false;  // an effect, in order to wait

  /// Null unless this thread runs such a handler.
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
  [[gnu::tls_model("local-dynamic")]] static inline constinit thread_local turn_output* of_thread =
      nullptr;
};

/// Exists while this thread runs code of such a handler. Null stands for any other code.
class output_scope {
 public:
  explicit output_scope(turn_output* own) noexcept
      : outer_(std::exchange(turn_output::of_thread, own)) {}
  ~output_scope() { turn_output::of_thread = outer_; }
  output_scope(const output_scope&) = delete;
  output_scope& operator=(const output_scope&) = delete;

 private:
  turn_output* const outer_;
};

[[nodiscard]] inline bool is_output_held() noexcept { return turn_output::of_thread != nullptr; }

}  // namespace troupe::detail

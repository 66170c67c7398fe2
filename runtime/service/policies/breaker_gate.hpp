#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/service_options.hpp>
#include <troupe/support/awaited_value.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

#include "runtime/service/calls/own_attempt.hpp"
#include "runtime/service/policies/failing_keys.hpp"

namespace troupe::resilience {
class circuit_breaker_metrics;
}  // namespace troupe::resilience

namespace troupe::detail {

/// What the calls of a service know of its circuit breaker, which is an actor. While the published copy of its
/// state is clear, they pass or fail at once, and are reported in batches. They ask the actor for a permit if it is
/// half open, or if unconfirmed reports or orders may have changed it. Without a response they pass.
///
/// A key has at most one failed or slow call in the window, so that it cannot open the breaker for the others.
/// Of their calls it rejects only what `failing_keys` holds back.
/// Background work cannot open it for callers, and an admitted call needs no permit.
/// Thread-safe, but only the thread that routes calls `before`, `after`, `excuse_wait`, `count` and `count_successes`.
class breaker_gate final : public interceptor, public std::enable_shared_from_this<breaker_gate> {
 public:
  /// Is set to whether the actor has responded.
  using confirmation = std::shared_ptr<awaited_value<bool>>;

  breaker_gate(std::string service, const service_options& options, metric_registry& registry,
               bool has_keys);

  interception before(intercepted_call& call) override;
  interception after(const intercepted_call& call, const call_response& response) override;

  /// The permit of each call that may pass at once. Otherwise its generation is 0.
  [[nodiscard]] breaker_permit closed_permit() const noexcept { return {closed_generation_}; }
  /// In place of `before`, for a call that has passed with such a permit.
  static void note_permit(intercepted_call& call, const breaker_permit& permit);
  /// Precedes `after` for each success of a worker. A caller above its share would open the breaker for all by its own wait.
  void excuse_wait(duration wait) noexcept { excused_wait_ = wait; }
  void count(const breaker_permit& permit, const call_origin& origin, const any_value& request,
             call_outcome outcome, duration elapsed, time_point now);
  void count_successes(const own_successes& successes, time_point now);

  /// The function is called on any thread when the breaker has closed. To be called before the actor starts.
  void call_at_closing(std::function<void()> function) { at_closing_ = std::move(function); }
  /// For each incarnation of the actor. The reference is weak.
  void attach(const caf::actor& actor);
  void publish(const breaker_status& latest);
  [[nodiscard]] const auto& metrics() const noexcept { return metrics_; }

  [[nodiscard]] breaker_status status() const;
  /// Brings `status` up to date. Returns null if it is.
  confirmation refresh();
  confirmation apply(breaker_order order);

 private:
  /// What the published copy does not show yet.
  struct backlog {
    std::uint64_t calls = 0;
    std::uint64_t bad_calls = 0;
    std::uint64_t changes = 0;  // orders, and permits that were given back
  };
  using lock = std::unique_lock<std::mutex>;

  [[nodiscard]] interception ask(intercepted_call& call, bool is_spared, lock& hold);
  void grant(std::uint64_t id, bool may_pass, const held_call& call,
             const caf::type_erased_tuple* response);
  void give_back(lock& hold, const permit_return& returned);
  void report(const breaker_permit& permit, call_sample sample, bool is_bad, time_point now);
  confirmation flush(lock& hold, const std::function<void(const caf::actor&)>& question = {},
                     bool may_change = false);
  void update();
  [[nodiscard]] bool needs_no_permit(const intercepted_call& call) const;
  [[nodiscard]] bool spares_key(const intercepted_call& call) const;
  void count_for_key(const any_value& request, call_outcome outcome, time_point now);
  [[nodiscard]] bool counts_bad_call(const call_origin& origin, const any_value& request,
                                     time_point now);
  [[nodiscard]] bool may_have_opened() const;
  [[nodiscard]] bool is_repeated(const any_value& request);
  [[nodiscard]] interception rejection(duration retry_after) const;

  const std::string service_;
  const service_breaker rules_;
  const duration promised_latency_;
  const std::shared_ptr<resilience::circuit_breaker_metrics> metrics_;
  std::function<void()> at_closing_;

  mutable std::mutex lock_;
  caf::actor_addr actor_;
  breaker_status published_;
  call_samples batch_;
  std::uint64_t bad_in_batch_ = 0;
  backlog backlog_;
  std::unordered_map<std::uint64_t, breaker_permit> permits_;  // of the open calls that have asked
  std::uint64_t last_question_ = 0;
  std::atomic<std::uint64_t> closed_generation_ = 0;
  std::atomic<bool> is_flawless_ = false;  // The window is full of good calls; more change nothing.

  // Only the thread that routes uses these.
  std::unique_ptr<failing_keys> keys_;  // null without keys
  duration excused_wait_{0};
  time_point next_report_;
  time_point serves_callers_until_;
  time_point last_asking_caller_ = time_point::min();
  bool has_background_failed_ = false;  // The latest bad call that counted was no caller's.
  std::uint32_t skipped_calls_ = 0;     // good ones that only the metrics will get
  std::uint64_t counted_calls_ = 0;
  std::unordered_map<std::size_t, std::uint64_t> bad_keys_;  // `counted_calls_` at their bad call
};

}  // namespace troupe::detail

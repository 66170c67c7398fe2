#pragma once

#include <troupe/pipeline_ends.hpp>

#include <deque>
#include <mutex>
#include <optional>

#include "runtime/service/calls/open_request_count.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::pipelines {

using request_counts = std::vector<std::shared_ptr<detail::open_request_count>>;

/// Makes the stop of the node wait, as an open request does.
class stop_delay {
 public:
  explicit stop_delay(std::shared_ptr<const request_counts> counts) : counts_(std::move(counts)) {
    for (const auto& count : *counts_) count->add();
  }
  stop_delay(const stop_delay&) = delete;
  stop_delay& operator=(const stop_delay&) = delete;
  ~stop_delay() {
    for (const auto& count : *counts_) count->remove();
  }

 private:
  std::shared_ptr<const request_counts> counts_;
};

/// Collects responses, receipts, posts and wake-ups for one incarnation of a pipeline's worker, which gets one message for
/// all that arrive before its next turn. Thread-safe.
class pipeline_inbox final : public detail::write_listener,
                             public std::enable_shared_from_this<pipeline_inbox> {
 public:
  struct outcome {
    outcome(std::uint64_t of_call, detail::any_result&& value)
        : ticket(of_call), response(std::move(value)) {}

    std::uint64_t ticket;
    detail::any_result response;
  };

  explicit pipeline_inbox(std::shared_ptr<const request_counts> open_requests)
      : open_requests_(std::move(open_requests)) {
    delay_.emplace(open_requests_);
  }

  pipeline_inbox(const pipeline_inbox&) = delete;
  pipeline_inbox& operator=(const pipeline_inbox&) = delete;
  ~pipeline_inbox() override { close(); }

  [[nodiscard]] static error ended() {
    return {errc::unavailable, "the worker of the pipeline has ended"};
  }

  [[gnu::flatten]] void on_written(std::uint64_t ticket, error reason) override {
    add(ticket, reason ? detail::any_result(std::move(reason)) : detail::any_value());
  }
  [[gnu::flatten]] void add(std::uint64_t ticket, detail::any_result&& response) {
    std::unique_lock hold(lock_);
    if (is_closed_) return;
    outcomes_.emplace_back(ticket, std::move(response));
    if (!is_scheduled_) schedule(std::move(hold));
  }
  void wake() {
    std::unique_lock hold(lock_);
    is_woken_ = true;
    schedule(std::move(hold));
  }
  /// See `pipeline_context::post`.
  void post(std::function<void(error)> function) {
    std::unique_lock hold(lock_);
    if (is_closed_) {
      hold.unlock();
      return function(ended());
    }
    posts_.push_back(std::move(function));
    is_woken_ = true;
    schedule(std::move(hold));
  }

  // The rest is for the worker.

  /// A callback that needs no allocation. It must be called exactly once, and the inbox lives until then.
  [[nodiscard]] auto expect_response(std::uint64_t ticket) {
    ++expected_;
    return [this, ticket](detail::any_result&& response) {
      add_expected(ticket, std::move(response));
    };
  }
  /// `turn` is called on the worker. It calls `take` and `end_turn`.
  void open(std::shared_ptr<detail::worker_scope> scope, std::function<void()> turn) {
    const std::lock_guard hold(lock_);
    scope_ = std::move(scope);
    turn_ = std::move(turn);
  }
  /// Exchanges the outcomes for the memory of an empty vector. Returns whether `wake` was called.
  [[nodiscard]] bool take(std::vector<outcome>& outcomes) {
    const std::lock_guard hold(lock_);
    outcomes_.swap(outcomes);
    return std::exchange(is_woken_, false);
  }
  /// Calls the functions that have been posted until now. Those behind one that throws remain for `close`.
  void run_posts() {
    std::unique_lock hold(lock_);
    for (std::size_t left = posts_.size(); left > 0; --left) {
      std::function<void(error)> function = std::move(posts_.front());
      posts_.pop_front();
      hold.unlock();
      std::exchange(function, nullptr)({});
      hold.lock();
    }
  }
  /// The stop of the node waits while a turn is due or items are under way.
  void end_turn(bool needs_another, bool has_items) {
    std::unique_lock hold(lock_);
    is_scheduled_ = false;
    if (needs_another || is_woken_ || !outcomes_.empty()) return schedule(std::move(hold));
    if (!has_items) delay_.reset();
  }
  void request_turn() { schedule(std::unique_lock(lock_)); }
  void close() {
    std::unique_lock hold(lock_);
    is_closed_ = true;
    if (received_ != expected_) self_ = weak_from_this().lock();
    scope_ = nullptr;
    delay_.reset();
    const std::deque<std::function<void(error)>> left = std::exchange(posts_, {});
    hold.unlock();
    for (const auto& function : left) function(ended());
  }

 private:
  [[gnu::flatten]] void add_expected(std::uint64_t ticket, detail::any_result&& response) {
    std::shared_ptr<pipeline_inbox> last_owner;  // It outlives the lock.
    std::unique_lock hold(lock_);
    ++received_;
    if (is_closed_) {
      if (received_ == expected_) last_owner = std::move(self_);
      return;
    }
    outcomes_.emplace_back(ticket, std::move(response));
    if (!is_scheduled_) schedule(std::move(hold));
  }
  [[gnu::noinline]] void schedule(std::unique_lock<detail::spin_lock> hold) {
    if (is_closed_ || std::exchange(is_scheduled_, true)) return;
    if (!delay_) delay_.emplace(open_requests_);
    const std::shared_ptr<detail::worker_scope> scope = scope_;
    std::function<void()> turn = turn_;
    hold.unlock();  // The inbox may end from here on.
    scope->post(0, std::move(turn));
  }

  const std::shared_ptr<const request_counts> open_requests_;
  std::function<void()> turn_;
  std::uint64_t expected_ = 0;  // Other threads read it only after `close`.
  detail::spin_lock lock_;      // of all that follows
  std::uint64_t received_ = 0;
  std::shared_ptr<pipeline_inbox> self_;  // from `close` until the last expected response
  std::shared_ptr<detail::worker_scope> scope_;
  std::vector<outcome> outcomes_;
  std::deque<std::function<void(error)>> posts_;
  std::optional<stop_delay> delay_;
  bool is_scheduled_ = true;  // The worker takes its first turn by itself.
  bool is_woken_ = true;
  bool is_closed_ = false;
};

}  // namespace troupe::pipelines

#include "runtime/service/keys/worker_loop.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "runtime/service/keys/lane.hpp"

namespace troupe::detail {
namespace {

// The program may keep a context for ever. There is one entry for each name that a service of this process has had.
shared_attributes lasting_copy(const call_attributes& of_service) {
  static std::mutex lock;
  static auto& by_caller = *new std::map<std::string, call_attributes>();
  const std::scoped_lock hold(lock);
  return {shared_attributes(), &by_caller.try_emplace(of_service.caller, of_service).first->second};
}

/// A worker whose entities run on the loops of the pool. It runs their hooks, and the messages that need a permit.
class attached_worker : public worker_lane {
 public:
  attached_worker(std::shared_ptr<local_keys> keys, lane_slot& slot, lane_options options)
      : keys_(std::move(keys)), slot_(&slot), options_(std::move(options)) {}

  void open(handler_runner& runner) final {
    runner_ = &runner;
    runner.shared_scope()->has_local_keys = !keys_->setup().cluster;
    setup_ = std::make_shared<const lane_setup>(
        lane_setup{.options = options_,
                   .host = keys_->host,
                   .queue = runner.shared_queue(),
                   .scope = runner.shared_scope(),
                   .screen = runner.screen().quarantine(),
                   .as_caller = lasting_copy(*runner.shared_scope()->as_caller),
                   .site = runner.site(),
                   .seed = runner.shared_scope()->random()});
    open_loop();
    keys_->scheduler().attach(*slot_, setup_);
    keys_->steps().attach(slot_index(), runner);
    keys_->offer_ready_keys(true, false);
  }

  void close() final {
    if (runner_ == nullptr) return;
    keys_->steps().detach(slot_index(), *std::exchange(runner_, nullptr));
    keys_->activity().add();  // A stop must not take the moment in between for the end of all work.
    close_loop();
    keys_->scheduler().detach(*slot_, *setup_);
    keys_->offer_ready_keys(true, false);
    keys_->activity().remove();
  }

 protected:
  virtual void open_loop() {}
  virtual void close_loop() {}

  [[nodiscard]] std::size_t slot_index() const noexcept {
    return static_cast<std::size_t>(slot_ - keys_->scheduler().slots().data());
  }

  const std::shared_ptr<local_keys> keys_;
  lane_slot* slot_;
  const lane_options options_;
  handler_runner* runner_ = nullptr;  // null unless it is open
  std::shared_ptr<const lane_setup> setup_;
};

/// One that also runs a loop of its class, between its other work.
class worker_loop final : public attached_worker,
                          public loop,
                          public std::enable_shared_from_this<worker_loop> {
 public:
  worker_loop(std::shared_ptr<local_keys> keys, lane_slot& slot, lane_options options)
      : attached_worker(std::move(keys), slot, std::move(options)),
        loop(keys_->scheduler().group(), slot_index()) {}

  // While the loop is cold, the router must know that the worker is busy.
  void run(int& budget) override {
    if (options_.is_blocking && !is_latest()) return close();
    worker_queue& queue = *setup_->queue;
    const bool was_hot = is_hot();
    if (!was_hot) queue.pace.record_own_work();
    queue.is_free.store(false, std::memory_order_relaxed);
    std::ignore = loop::run(budget);
    queue.is_free.store(true, std::memory_order_relaxed);
    queue.now = {};
    if (was_hot) return;
    ++queue.through;
    queue.is_needed.store(true, std::memory_order_relaxed);
  }
  void end_pause() override { lane_.value().end_pause(); }
  [[nodiscard]] bool has_open_turns() const override { return keys_->scheduler().suspended() > 0; }
  void step_aside() override {
    is_aside_.store(true, std::memory_order_relaxed);
    keys_->scheduler().group().step_aside(*this);
  }
  void step_back() noexcept override { is_aside_.store(false, std::memory_order_relaxed); }

 private:
  void open_loop() override {
    dedicate(lane_.emplace(*keys_, *this, setup_, runner_));
    watch_for_work(&awake_flag());
    keys_->scheduler().group().attach(shared_from_this());
  }
  void close_loop() override {
    watch_for_work(nullptr);
    lane_.value().close();
    if (is_latest()) lane_.value().report_successes();
    keys_->scheduler().group().detach(*this);
  }
  void wake() override { setup_->queue->wake(); }
  [[nodiscard]] bool is_available() const noexcept override {
    return !is_aside_.load(std::memory_order_relaxed) && setup_->queue->is_free;
  }
  /// A blocking worker that hangs is replaced.
  [[nodiscard]] bool is_latest() const { return keys_->scheduler().setup_of(*slot_) == setup_; }

  std::optional<lane> lane_;
  std::atomic<bool> is_aside_ = false;
};

}  // namespace

lane_options lane_options::of(const service_options& options, bool frees_slots,
                              routing::span_target spans) {
  constexpr duration min_outlier_time = std::chrono::milliseconds(20);  // see `outlier_detector`
  constexpr std::size_t max_unseen_requests = 1024;
  lane_options out{.spans = std::move(spans),
                   .is_blocking = options.blocking,
                   .repeats_begun_requests = options.max_attempts() > 1,
                   .max_quick_time = min_outlier_time};
  const duration slow_call = options.breaker.enabled ? options.breaker.slow_call : duration{0};
  for (const duration limit : {options.objective.latency, slow_call}) {
    if (limit <= duration{0}) continue;
    out.times_all_messages = true;
    out.max_quick_time = std::min(out.max_quick_time, limit);
  }
  if (frees_slots) {
    out.max_suspended = std::min<std::size_t>(max_unseen_requests,
                                              options.waiting_limit / options.worker_count() / 2);
  } else {
    // `max_suspended` stays 0, so the slots of the router count all that suspends.
    out.max_open = options.blocking ? 1 : options.max_concurrent();
  }
  return out;
}

std::shared_ptr<worker_lane> make_worker_lane(std::shared_ptr<local_keys> keys, lane_slot& slot,
                                              lane_options options) {
  if (keys->scheduler().group().is_on_pool())
    return std::make_shared<attached_worker>(std::move(keys), slot, std::move(options));
  return std::make_shared<worker_loop>(std::move(keys), slot, std::move(options));
}

}  // namespace troupe::detail

#include "runtime/service/keys/life_steps.hpp"

#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

/// The scope of a hook that has no worker. The callbacks of its calls are dropped.
class lone_scope final : public task_scope {
 public:
  explicit lone_scope(const local_keys& keys)
      : task_scope(keys.id(), {}, keys.log), host_(keys.host) {
    self = keys.parts().runners->self();
  }

  [[nodiscard]] time_point now() const override { return host_->now(); }
  [[nodiscard]] service_host& host() const override { return *host_; }
  void post(std::uint64_t /*open_request_key*/, std::function<void()> /*function*/) override {}
  void simulate_cost(duration /*cost*/) override {}

 private:
  const std::shared_ptr<service_host> host_;
};

// The steps that one of them leads to wait for their turn.
void run_without_worker(std::shared_ptr<entity_cell> cell) {
  static thread_local std::vector<std::shared_ptr<entity_cell>>* of_thread = nullptr;
  if (of_thread != nullptr) return of_thread->push_back(std::move(cell));
  std::vector<std::shared_ptr<entity_cell>> waiting{std::move(cell)};
  of_thread = &waiting;
  while (!waiting.empty()) {
    const std::shared_ptr<entity_cell> next = std::move(waiting.back());
    waiting.pop_back();
    next->keys().supervisor().proceed(*next, std::make_shared<lone_scope>(next->keys()));
  }
  of_thread = nullptr;
}

}  // namespace

void life_steps::add(std::shared_ptr<entity_cell> cell) {
  lock hold(lock_);
  if (is_closed_ || workers_.empty()) {
    hold.unlock();
    return run_without_worker(std::move(cell));
  }
  keys_.activity().add();
  waiting_.push_back(std::move(cell));
  call_workers(hold);
}

// A worker that runs a handler may do so for long, so they are called up to the first free one.
void life_steps::call_workers(lock& hold) {
  std::vector<std::pair<std::size_t, std::shared_ptr<task_scope>>> called;
  for (std::size_t index = 0; index < workers_.size() && !waiting_.empty(); ++index) {
    worker& next = workers_[index];
    if (next.runner == nullptr) continue;
    if (!std::exchange(next.is_called, true)) called.emplace_back(index, next.scope.lock());
    if (next.queue->is_free.load(std::memory_order_relaxed)) break;
  }
  hold.unlock();
  for (const auto& [index, scope] : called) {
    if (!scope) continue;
    scope->post(0, [keys = keys_.shared_from_this(), index = index, weak = std::weak_ptr(scope)] {
      keys->steps().run(index, weak.lock());
    });
  }
}

std::shared_ptr<entity_cell> life_steps::take() {
  const std::lock_guard hold(lock_);
  if (waiting_.empty()) return nullptr;
  std::shared_ptr<entity_cell> cell = std::move(waiting_.front());
  waiting_.pop_front();
  return cell;
}

void life_steps::run(std::size_t index, const std::shared_ptr<task_scope>& scope) {
  constexpr int max_steps_in_row = 64;
  constexpr duration max_time = std::chrono::microseconds(200);
  const time_point end = keys_.now() + max_time;
  for (int count = 0; count < max_steps_in_row && (count == 0 || keys_.now() < end); ++count) {
    const std::shared_ptr<entity_cell> cell = take();
    if (!cell) break;
    keys_.supervisor().proceed(*cell, scope);
    keys_.activity().remove();
  }
  lock hold(lock_);
  workers_[index].is_called = false;
  call_workers(hold);
}

void life_steps::attach(std::size_t index, const handler_runner& runner) {
  lock hold(lock_);
  workers_[index] = {&runner, runner.shared_scope(), runner.shared_queue()};
  call_workers(hold);
}

void life_steps::detach(std::size_t index, const handler_runner& runner) {
  lock hold(lock_);
  if (workers_[index].runner != &runner) return;
  workers_[index].runner = nullptr;
  call_workers(hold);
}

void life_steps::close() {
  {
    const std::lock_guard hold(lock_);
    is_closed_ = true;
  }
  while (std::shared_ptr<entity_cell> cell = take()) {
    run_without_worker(std::move(cell));
    keys_.activity().remove();
  }
}

}  // namespace troupe::detail

#pragma once

// What runs a `task` (<troupe/task.hpp>), without its types. Only the worker of the request uses it, so
// nothing here has a lock. No coroutine resumes another one: `task_frame::resume` does, from outside.

#include <troupe/worker.hpp>

#include <coroutine>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <vector>

namespace troupe::detail {

/// The base of all that a task may await. Anything else might resume it on another thread.
struct awaitable {
  [[nodiscard]] static bool await_ready() noexcept { return false; }
};

class awaited_sleep;

/// The state of a task: the promise of a coroutine, or one call or send.
class task_frame {
 public:
  /// Whom a task tells that it has ended. The function may destroy the frame.
  struct continuation {
    void (*call)(void* owner, task_frame& ended) = nullptr;
    void* owner = nullptr;
  };

  /// What a task does that is no coroutine. It applies `max_time` itself.
  struct operations {
    bool (*start)(task_frame& frame);   // returns true if it has ended without a wait
    void (*finish)(task_frame& frame);  // after that wait
    void (*destroy)(task_frame& frame) noexcept;
  };

  // NOLINTNEXTLINE(misc-new-delete-overloads): the one with the size is its partner
  [[nodiscard]] static void* operator new(std::size_t bytes) {
    return blocks_of_thread.take(bytes);
  }
  static void operator delete(void* memory, std::size_t bytes) noexcept {
    blocks_of_thread.put(memory, bytes);
  }
  [[nodiscard]] static std::suspend_always initial_suspend() noexcept { return {}; }
  [[nodiscard]] static std::suspend_always final_suspend() noexcept { return {}; }
  void unhandled_exception() noexcept { thrown = std::current_exception(); }
  template <std::derived_from<awaitable> Awaitable>
  static Awaitable await_transform(Awaitable awaited) {
    return awaited;
  }
  static awaited_sleep await_transform(sleep_time time);

  /// Returns true if the task has ended without a wait. Otherwise `on_end` is called later. `inherited` must outlive the frame.
  [[nodiscard]] bool start(const call_context& inherited, continuation on_end);
  /// The same for a task that another one awaits.
  [[nodiscard]] bool start_under(task_frame& parent);
  void resume();
  /// Ends the task where it waits.
  void interrupt(error reason);
  void destroy() noexcept {
    steps == nullptr ? std::coroutine_handle<>(handle).destroy() : steps->destroy(*this);
  }
  [[nodiscard]] const call_context& context() const noexcept { return *context_; }

  // It has one of these two.
  std::coroutine_handle<> handle;
  const operations* steps = nullptr;

  std::exception_ptr thrown;
  std::unique_ptr<const error> interruption;
  std::optional<duration> max_time;  // see `task::within`
  bool is_shielded = false;

 private:
  void derive_context();
  void run();

  const call_context* context_ = nullptr;
  std::unique_ptr<const call_context> own_context_;
  continuation on_end_;
  running_call call_;  // Each frame has its own, so that the spans of parallel tasks do not nest.
};

struct frame_deleter {
  void operator()(task_frame* frame) const noexcept { frame->destroy(); }
};
using owned_frame = std::unique_ptr<task_frame, frame_deleter>;

/// A wait for something outside of the worker. What arrives after the frame was destroyed is dropped.
class suspension : public awaitable {
 public:
  struct state {
    explicit state(task_frame& waiting) : frame(&waiting) {}
    /// Resumes the frame of the `state` at this address, unless its wait has ended.
    static void resume(void* wait);

    task_frame* frame;                   // null once the wait has ended
    bool owns_response = false;          // Nobody else has its value, so the task may move from it.
    std::optional<any_result> response;  // Any thread sets it, and then posts the resumption.
    std::shared_ptr<void> cleanup;       // is released when the wait ends
  };

  suspension() = default;
  suspension(suspension&&) noexcept = default;
  suspension(const suspension&) = delete;
  suspension& operator=(const suspension&) = delete;
  suspension& operator=(suspension&&) = delete;
  ~suspension() {
    if (!state_) return;
    state_->frame = nullptr;
    if (state_->cleanup) state_->cleanup.reset();
  }

 protected:
  std::shared_ptr<state> state_;
};

class awaited_sleep : public suspension {
 public:
  explicit awaited_sleep(duration time) : time_(time) {}
  template <class Promise>
  void await_suspend(std::coroutine_handle<Promise> awaiting) {
    begin(awaiting.promise());
  }
  static void await_resume() noexcept {}

 private:
  void begin(task_frame& frame);

  duration time_;
};

inline awaited_sleep task_frame::await_transform(sleep_time time) {
  return awaited_sleep(time.value);
}

class service_client;

struct planned_call {
  std::shared_ptr<service_client> client;
  any_value request;
  shared_attributes attributes;
};

/// The part of a task that is one call, and so needs no coroutine.
class awaited_call : public suspension {
 public:
  explicit awaited_call(planned_call&& plan) noexcept : plan_(std::move(plan)) {}

  void begin(task_frame& frame);
  [[nodiscard]] state& outcome() const noexcept { return *state_; }

 private:
  planned_call plan_;
};

/// Waits until another library responds. `start` hands it the means.
class awaited_reply : public suspension {
 public:
  explicit awaited_reply(std::function<void(std::shared_ptr<late_response>)> start)
      : start_(std::move(start)) {}
  template <class Promise>
  void await_suspend(std::coroutine_handle<Promise> awaiting) {
    begin(awaiting.promise());
  }
  any_result await_resume() { return std::move(state_->response).value(); }

 private:
  void begin(task_frame& frame);

  std::function<void(std::shared_ptr<late_response>)> start_;
};

/// Waits for several tasks: until all have ended, one has thrown, or one has won the race. They begin in their order, and only
/// so many calls are open at a time that they fit into the queues of a service.
class task_join : public awaitable {
 public:
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> awaiting) {
    return !begin(awaiting.promise());
  }

 protected:
  explicit task_join(bool (*wins)(task_frame&) = nullptr) : wins_(wins) {}

  void reserve(std::size_t count) { children_.reserve(count); }
  void add(owned_frame added) { children_.push_back({.frame = std::move(added)}); }
  [[nodiscard]] std::size_t size() const noexcept { return children_.size(); }
  [[nodiscard]] task_frame& child(std::size_t index) const { return *children_[index].frame; }
  void rethrow_any() const;
  /// Cancels and destroys the others, and returns the task that has ended last.
  [[nodiscard]] task_frame& end_race();

 private:
  struct runner {
    // In a race, each has a token of its own.
    std::stop_source cancellation = std::stop_source(std::nostopstate);
    std::unique_ptr<const call_context> context = {};
    owned_frame frame;
  };

  /// These return whether the wait is over.
  [[nodiscard]] bool begin(task_frame& parent);
  [[nodiscard]] bool begin_next();
  [[nodiscard]] bool count_end(task_frame& ended);

  bool (*wins_)(task_frame&);
  std::vector<runner, spare_allocator<runner>> children_;
  std::size_t begun_ = 0;
  std::size_t ended_ = 0;
  std::size_t open_calls_ = 0;
  task_frame* parent_ = nullptr;
  task_frame* last_ = nullptr;
};

/// The handlers of one worker that have not ended. Their frames are destroyed with it.
class task_set {
 public:
  struct handler {
    any_value request;
    call_context context;
    std::shared_ptr<late_response> response;
    any_result (*take)(task_frame&) = nullptr;
    owned_frame frame = {};  // refers to the request and the context
    task_set* owner = nullptr;
    std::list<handler>::iterator own_position = {};
  };
  using position = std::list<handler>::iterator;

  [[nodiscard]] position add(handler&& added) {
    return open_.insert(open_.end(), std::move(added));
  }
  /// An exception of the handler leaves this function, or the one that resumes it.
  void start(position added);

 private:
  void finish(position ended);

  std::list<handler> open_;
};

}  // namespace troupe::detail

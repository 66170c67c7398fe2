#pragma once

// What runs a `task` (<troupe/task.hpp>), without its types. Only the worker of the request uses it, so
// nothing here has a lock. No coroutine resumes another one: `task_frame::resume` does, from outside.

#include <troupe/worker.hpp>

#include <array>
#include <coroutine>
#include <cstddef>
#include <cstring>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe::detail {

/// The base of all that a task may await. Anything else might resume it on another thread.
struct awaitable {
  [[nodiscard]] static bool await_ready() noexcept { return false; }
};

class awaited_sleep;

/// The state of a task: the promise of a coroutine, or one call or send.
class task_frame : public transient {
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

  // NOLINTNEXTLINE(modernize-use-equals-default): that would be deleted because of `call_`
  task_frame() noexcept {}
  [[gnu::always_inline]] ~task_frame() = default;
  task_frame(const task_frame&) = delete;
  task_frame& operator=(const task_frame&) = delete;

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
  [[nodiscard, gnu::always_inline]] bool start_under(task_frame& parent) {
    const continuation on_end{&resume_parent, &parent};
    if (steps == nullptr || is_shielded) return start(parent.context(), on_end);
    context_ = parent.context_;
    on_end_ = on_end;
    return steps->start(*this);
  }
  /// Like `start`, for a coroutine whose context this thread is running under `call`.
  [[nodiscard]] bool start_within(const call_context& inherited, const running_call& call,
                                  continuation on_end) {
    if (steps != nullptr || max_time) [[unlikely]]
      return start(inherited, on_end);
    context_ = &inherited;
    on_end_ = on_end;
    std::construct_at(&call_, call);
    run();
    return handle.done();
  }
  void resume();
  /// Ends the task where it waits.
  void interrupt(error reason);
  [[gnu::always_inline]] void destroy() noexcept {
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
  static void resume_parent(void* parent, task_frame& ended);
  void derive_context();
  void run() {
    const call_scope in_call(call_);
    handle.resume();
  }

  const call_context* context_ = nullptr;
  std::unique_ptr<const call_context> own_context_;
  continuation on_end_;
  // Each coroutine has its own from its start, so that the spans of parallel tasks do not nest.
  union {
    running_call call_;  // NOLINT(readability-identifier-naming): it is private
  };
};

/// Like a `std::unique_ptr`, whose destructor the compiler would call out of line twice for each `co_await`.
class owned_frame {
 public:
  owned_frame() = default;
  explicit owned_frame(task_frame* frame) noexcept : frame_(frame) {}
  owned_frame(owned_frame&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  owned_frame& operator=(owned_frame&& other) noexcept {
    reset(std::exchange(other.frame_, nullptr));
    return *this;
  }
  owned_frame(const owned_frame&) = delete;
  owned_frame& operator=(const owned_frame&) = delete;
  [[gnu::always_inline]] ~owned_frame() {
    if (frame_ != nullptr) frame_->destroy();
  }

  void reset(task_frame* next = nullptr) noexcept {
    if (task_frame* const old = std::exchange(frame_, next)) old->destroy();
  }
  [[nodiscard]] task_frame* get() const noexcept { return frame_; }
  [[nodiscard]] explicit operator bool() const noexcept { return frame_ != nullptr; }
  [[nodiscard]] task_frame& operator*() const noexcept { return *frame_; }
  [[nodiscard]] task_frame* operator->() const noexcept { return frame_; }

 private:
  task_frame* frame_ = nullptr;
};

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

/// Memory for a request or response that may be copied as bytes. It saves an allocation.
struct small_value {
  static constexpr std::size_t size = 16;
  template <class T>
  static constexpr bool holds =
      std::is_trivially_copyable_v<T> && sizeof(T) <= size && alignof(T) <= alignof(void*);

  /// The results of these two own nothing.
  template <class T, class Value>
  [[nodiscard]] any_value emplace(Value&& value) {
    return {any_value(), ::new (bytes.data()) T(std::forward<Value>(value))};
  }
  [[nodiscard]] any_value copy(const any_value& small) noexcept {
    return {any_value(), std::memcpy(bytes.data(), small.get(), size)};
  }
  [[nodiscard]] static bool is_small(const any_value& value) noexcept {
    return value.use_count() == 0;
  }
  /// Takes a value that is not null, and returns one that may outlive its `small_value`.
  [[nodiscard]] static any_value lasting(any_value value) {
    if (!is_small(value)) return value;
    const auto shared = make_transient<small_value>();
    return {shared, shared->copy(value).get()};
  }

  alignas(void*) std::array<std::byte, size> bytes;
};

class service_client;

struct planned_call {
  std::shared_ptr<service_client> client;
  any_value request;
  shared_attributes attributes;
};

/// The part of a task that is one call, and so needs no coroutine.
class awaited_call : public suspension {
 public:
  template <class Request>
  awaited_call(const std::shared_ptr<service_client>& client, Request&& request,
               const shared_attributes& attributes)
      : plan_{client, keep(std::forward<Request>(request)), attributes} {}
  awaited_call(const awaited_call&) = delete;
  awaited_call& operator=(const awaited_call&) = delete;
  ~awaited_call() = default;

  void begin(task_frame& frame);
  /// For a wait that has its response.
  [[nodiscard]] std::shared_ptr<state> end() noexcept { return std::move(state_); }

 private:
  template <class Value, class Request = std::remove_cvref_t<Value>>
  [[nodiscard]] any_value keep(Value&& request) {
    if constexpr (small_value::holds<Request>) {
      return room_.emplace<Request>(std::forward<Value>(request));
    } else {
      return make_transient<Request>(std::forward<Value>(request));
    }
  }
  void send(task_frame& frame);

  small_value room_;  // for the request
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

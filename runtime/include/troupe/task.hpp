#pragma once

// Handlers as coroutines. docs/guides/coroutines.md is the guide.
//
//   troupe::task<receipt> operator()(const order& request) {
//     auto [left, paid] = co_await troupe::when_all(stock.call(request), payments.call(request));
//     if (!left) co_return left.error();
//     ...
//   }

#include <troupe/task_frame.hpp>

#include <coroutine>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe {

/// The response of a service whose handler returns nothing.
struct success {};

template <class T>
class task;

namespace detail {

template <class T>
struct task_value : task_frame {
  task_value() = default;
  task_value(const task_value&) = delete;
  task_value& operator=(const task_value&) = delete;
  [[gnu::always_inline]] ~task_value() = default;

  void return_value(result<T> returned) { value.emplace(std::move(returned)); }
  /// For a task that has no value yet.
  void succeed(T&& returned) {
    if (value) std::unreachable();
    value.emplace(std::move(returned));
  }
  std::optional<result<T>> value;
};
template <>
struct task_value<void> : task_frame {
  void return_void() { value.emplace(success{}); }
  std::optional<result<success>> value;
};

}  // namespace detail

/// Work that may wait without holding a thread: a handler, a function of it, or a call. It begins when it
/// is awaited, and `co_await` gives its `result<T>` or passes on its exception. It runs on the worker of
/// its request, and has the deadline, the ids and the attributes of the task that awaits it.
template <class T>
class [[nodiscard]] task : public detail::awaitable {
 public:
  using value_type = std::conditional_t<std::is_void_v<T>, success, T>;

  struct promise_type : detail::task_value<T> {
    promise_type() = default;
    promise_type(const promise_type&) = delete;
    promise_type& operator=(const promise_type&) = delete;
    [[gnu::always_inline]] ~promise_type() = default;

    task get_return_object() {
      this->handle = std::coroutine_handle<promise_type>::from_promise(*this);
      return task(this);
    }
  };

  /// Shortens the deadline of the calls and sleeps in this task.
  task within(time_limit max_time) && {
    frame_->max_time = max_time.value;
    return std::move(*this);
  }
  /// Gives this task a time of its own, even if the request was cancelled or its deadline has passed. It
  /// is for taking back what the request has done.
  task shielded(time_limit max_time) && {
    frame_->is_shielded = true;
    return std::move(*this).within(max_time);
  }

  // The rest is for `co_await` and the runtime.
  template <class Promise>
  bool await_suspend(std::coroutine_handle<Promise> awaiting) {
    return !frame_->start_under(awaiting.promise());
  }
  result<value_type> await_resume() { return take(*frame_); }

  [[nodiscard]] detail::owned_frame& frame() noexcept { return frame_; }
  [[gnu::always_inline]] static result<value_type> take(detail::task_frame& ended) {
    auto& own = static_cast<detail::task_value<T>&>(ended);
    if (!has_succeeded(own)) [[unlikely]]
      return failure_of(own);
    return std::move(**own.value);
  }
  [[gnu::always_inline]] static bool has_succeeded(detail::task_frame& ended) noexcept {
    const auto& own = static_cast<detail::task_value<T>&>(ended);
    return !own.thrown && own.value && own.value->has_value();
  }
  /// Takes over the frame.
  explicit task(detail::task_value<T>* frame) noexcept : frame_(frame) {}
  task(task&&) noexcept = default;
  task& operator=(task&&) noexcept = default;
  task(const task&) = delete;
  task& operator=(const task&) = delete;
  [[gnu::always_inline]] ~task() = default;

 private:
  [[gnu::noinline]] static result<value_type> failure_of(detail::task_value<T>& ended) {
    if (ended.thrown) std::rethrow_exception(ended.thrown);
    return ended.value ? std::move(*ended.value).error() : *ended.interruption;
  }

  detail::owned_frame frame_;
};

namespace detail {

template <class... T>
class all_of_tuple : public task_join {
 public:
  explicit all_of_tuple(task<T>... tasks) {
    reserve(sizeof...(T));
    (add(std::move(tasks.frame())), ...);
  }
  auto await_resume() {
    rethrow_any();
    return results(std::index_sequence_for<T...>());
  }

 private:
  template <std::size_t... Index>
  auto results(std::index_sequence<Index...> /*indexes*/) {
    return std::tuple<result<typename task<T>::value_type>...>{task<T>::take(child(Index))...};
  }
};

template <class T>
class all_of_vector : public task_join {
 public:
  explicit all_of_vector(std::vector<task<T>> tasks) {
    reserve(tasks.size());
    for (task<T>& each : tasks) add(std::move(each.frame()));
  }
  auto await_resume() {
    rethrow_any();
    std::vector<result<typename task<T>::value_type>> out;
    out.reserve(size());
    for (std::size_t index = 0; index < size(); ++index) out.push_back(task<T>::take(child(index)));
    return out;
  }
};

template <class T>
class first_of : public task_join {
 public:
  explicit first_of(std::vector<task<T>> tasks) : task_join(&has_succeeded) {
    for (task<T>& each : tasks) add(std::move(each.frame()));
  }
  result<typename task<T>::value_type> await_resume() {
    if (size() == 0) return error{errc::bad_input, "when_first needs at least one task"};
    return task<T>::take(end_race());
  }

 private:
  static bool has_succeeded(task_frame& ended) {
    const auto& value = static_cast<task_value<T>&>(ended).value;
    return value && value->has_value();
  }
};

}  // namespace detail

/// Runs tasks at the same time. `co_await` gives the tuple of their results when all have ended.
template <class... T>
[[nodiscard]] detail::all_of_tuple<T...> when_all(task<T>... tasks) {
  return detail::all_of_tuple<T...>(std::move(tasks)...);
}
/// The same with a vector of results.
template <class T>
[[nodiscard]] detail::all_of_vector<T> when_all(std::vector<task<T>> tasks) {
  return detail::all_of_vector<T>(std::move(tasks));
}

/// Runs tasks at the same time. `co_await` gives the first value, or the last error if none succeeds. The
/// calls of the other tasks are cancelled, and their frames are destroyed.
template <class T>
[[nodiscard]] detail::first_of<T> when_first(std::vector<task<T>> tasks) {
  return detail::first_of<T>(std::move(tasks));
}
template <class T, std::same_as<task<T>>... More>
[[nodiscard]] detail::first_of<T> when_first(task<T> first, More... more) {
  std::vector<task<T>> tasks;
  tasks.push_back(std::move(first));
  (tasks.push_back(std::move(more)), ...);
  return detail::first_of<T>(std::move(tasks));
}

}  // namespace troupe

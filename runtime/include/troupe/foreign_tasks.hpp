#pragma once

// Lets a handler await the callbacks and the coroutines of other libraries. See docs/guides/coroutines.md.

#include <troupe/service.hpp>

namespace troupe {

// GCC warns of each frame that holds a type of an anonymous namespace.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wsubobject-linkage"
#endif

namespace detail {

template <class T, class Start>
task<T> callback_task(Start start) {
  awaited_reply awaited(
      [&start](std::shared_ptr<late_response> target) { start(reply<T>(std::move(target))); });
  any_result response = co_await std::move(awaited);
  co_return typed<T>(std::move(response));
}

/// A coroutine that owns itself, so another library may resume it at any time and on any thread.
struct detached_task {
  struct promise_type {
    static detached_task get_return_object() noexcept { return {}; }
    static std::suspend_never initial_suspend() noexcept { return {}; }
    static std::suspend_never final_suspend() noexcept { return {}; }
    static void return_void() noexcept {}
    static void unhandled_exception() noexcept { std::terminate(); }
  };
};

template <class T>
struct foreign_outcome {
  std::optional<result<T>> value;
  std::exception_ptr thrown;
};

template <class T, class Awaitable>
detached_task await_detached(Awaitable awaited, std::shared_ptr<foreign_outcome<T>> outcome,
                             reply<success> done) {
  try {
    if constexpr (std::is_same_v<T, success>) {
      co_await std::move(awaited);
      outcome->value.emplace(success{});
    } else {
      auto value = co_await std::move(awaited);
      outcome->value.emplace(std::move(value));
    }
  } catch (...) {
    outcome->thrown = std::current_exception();
  }
  done(success{});
}

template <class T, class Awaitable>
task<T> awaitable_task(Awaitable awaited) {
  const auto outcome = std::make_shared<foreign_outcome<T>>();
  const auto start = [&](reply<success> done) {
    await_detached(std::move(awaited), outcome, std::move(done));
  };
  const result<success> ended = co_await callback_task<success>(start);
  if (!ended) co_return ended.error();
  if (outcome->thrown) std::rethrow_exception(outcome->thrown);
  co_return *std::move(outcome->value);
}

}  // namespace detail

#pragma GCC diagnostic pop

/// Calls `start` with a `reply<T>`, and gives what that gets from any thread. The deadline or a
/// cancellation ends the wait with its error, but not the work of the other library.
template <class T = success, class Start>
task<T> from_callback(Start&& start) {
  return detail::callback_task<T>(std::forward<Start>(start));
}

/// The same for an object that any coroutine can await, and that gives a `T`. Its exception passes
/// on. It is kept until it has ended, also after the wait.
template <class T = success, class Awaitable>
task<T> from_awaitable(Awaitable&& awaited) {
  return detail::awaitable_task<T>(std::forward<Awaitable>(awaited));
}

}  // namespace troupe

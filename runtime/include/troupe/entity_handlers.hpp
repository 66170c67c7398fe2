#pragma once

// Calls the handlers of an entity, in each form of <troupe/handler.hpp>. Programs include <troupe/actors.hpp>.

#include <troupe/handler.hpp>
#include <troupe/interface.hpp>
#include <troupe/requests.hpp>

#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>
#include <variant>

namespace troupe::detail {

/// The runtime's side of one run of a handler. The handler gets only what it asks for.
class handler_turn : public interface {
 public:
  enum class outcome : std::uint8_t { succeeded, failed, suspended };

  [[nodiscard]] virtual call_context& context() = 0;
  /// Precedes a coroutine.
  virtual void open() = 0;
  /// Precedes a handler that takes a `reply`.
  [[nodiscard]] virtual std::shared_ptr<late_response> open_reply() = 0;

  template <class Response, class Value>
  void set_response(Value&& value) {
    if constexpr (small_value::holds<Response>) {
      if (room != nullptr) {
        *response = room->emplace<Response>(std::forward<Value>(value));
        return;
      }
    }
    *response = make_transient<Response>(std::forward<Value>(value));
  }

  any_value* response = nullptr;  // It gets the value after `succeeded`, and is null for a send.
  small_value* room = nullptr;    // If it is set, a response that fits is there, and owns nothing.
  error failure;                  // after `failed`
  // The coroutine after `suspended`. It has not begun.
  owned_frame frame;
  // Without `has_reader`, the value of a success is null.
  any_result (*take_result)(task_frame& ended, bool has_reader) = nullptr;
};

template <class Task, class Response>
[[nodiscard]] any_result result_of_task(task_frame& ended, bool has_reader) {
  if (!has_reader && Task::has_succeeded(ended)) return any_value();
  return as_response<Response>(Task::take(ended));
}

/// Calls the operator with the signature `Handler`. Its value becomes a `Response`, see `as_response`.
template <class Handler, class Response, class Worker>
handler_turn::outcome run_in_turn(Worker& worker, const typename Handler::argument& request,
                                  handler_turn& turn) {
  using value = typename Handler::outcome;
  const auto call = [&](auto... rest) -> decltype(auto) {
    if constexpr (Handler::takes_context) {
      return worker(argument_for<Handler>(request), turn.context(), std::move(rest)...);
    } else {
      return worker(argument_for<Handler>(request), std::move(rest)...);
    }
  };
  [[maybe_unused]] const auto succeed = [&](auto&& returned) {
    // NOLINTNEXTLINE(bugprone-move-forwarding-reference): it is the handler's own value
    if (turn.response != nullptr) turn.set_response<Response>(std::move(returned));
    return handler_turn::outcome::succeeded;
  };
  if constexpr (Handler::is_coroutine) {
    turn.open();
    turn.frame = std::move(call().frame());
    turn.take_result = &result_of_task<typename Handler::return_type, Response>;
    return handler_turn::outcome::suspended;
  } else if constexpr (Handler::responds_later && std::is_same_v<Response, value>) {
    call(reply<value>(turn.open_reply()));
    return handler_turn::outcome::suspended;
  } else if constexpr (Handler::responds_later) {
    call(reply<value>(
        make_transient<converted_response>(turn.open_reply(), &converted_to<Response, value>)));
    return handler_turn::outcome::suspended;
  } else if constexpr (std::is_void_v<typename Handler::return_type>) {
    call();
    return succeed(success{});
  } else if constexpr (std::is_same_v<std::remove_cv_t<typename Handler::return_type>, value>) {
    return succeed(call());
  } else {
    result<value> returned = call();
    if (returned) return succeed(*returned);
    turn.failure = std::move(returned).error();
    return handler_turn::outcome::failed;
  }
}

/// The one handler of a class.
template <class Worker>
struct entity_handlers {
  using handler = handler_of<Worker>;
  static_assert(!handler::takes_batches,
                "an entity handles one message at a time: take the request, and no request_batch");

  [[nodiscard]] static bool suspends(const void* /*request*/) noexcept {
    return may_suspend<handler>;
  }
  [[nodiscard]] static bool only_reads(const void* /*request*/) noexcept { return false; }
  [[nodiscard]] static handler_turn::outcome run(Worker& worker, const void* request,
                                                 handler_turn& turn) {
    return run_in_turn<handler, typename handler::outcome>(
        worker, *static_cast<const typename handler::argument*>(request), turn);
  }
};

/// Those of a class with `requests`.
template <declares_requests Worker>
struct entity_handlers<Worker> {
  using handlers = all_handlers<Worker>;

  [[nodiscard]] static bool suspends(const void* request) noexcept {
    return handlers::suspend[message_in(request).index()];
  }
  [[nodiscard]] static bool only_reads(const void* request) noexcept {
    return handlers::are_const[message_in(request).index()];
  }
  [[nodiscard]] static handler_turn::outcome run(Worker& worker, const void* request,
                                                 handler_turn& turn) {
    const auto call = [&]<class Message>(const Message& message) {
      using handler = handler_for<Worker, Message>;
      return run_in_turn<handler, typename handlers::response>(worker, message, turn);
    };
    return std::visit(call, message_in(request));
  }

 private:
  [[nodiscard]] static const auto& message_in(const void* request) noexcept {
    return static_cast<const typename Worker::requests*>(request)->value;
  }
};

}  // namespace troupe::detail

#pragma once

#include <troupe/interface.hpp>
#include <troupe/service.hpp>
#include <troupe/worker.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

// How the function-call operator of a worker becomes a service. It has one of these forms:
//
//   Response operator()(const Request&);
//   Response operator()(const Request&, call_context&);
//   void operator()(const Request&, reply<Response>);                 // responds later
//   void operator()(const Request&, call_context&, reply<Response>);  // responds later
//
// `Response` may be `result<T>` to respond with an error, or `void`. The first two may also be
// coroutines that return `task<Response>`; their arguments stay valid until they end.

namespace troupe::detail {

template <class T>
struct response_of {
  using type = T;
};
template <class T>
struct response_of<result<T>> {
  using type = T;
};
template <>
struct response_of<void> {
  using type = success;
};
template <class T>
struct response_of<reply<T>> {
  using type = T;
};

template <class T>
struct response_of<task<T>> {
  using type = typename task<T>::value_type;
};

template <class T>
inline constexpr bool is_task = false;
template <class T>
inline constexpr bool is_task<task<T>> = true;

/// The types in the signature of a handler. `last` is the last argument.
template <class Return, class Request, class... Rest>
struct handler_signature {
  static_assert(sizeof...(Rest) <= 2, "a handler takes a request, a call_context& and a reply<T>");
  template <class First, class... More>
  struct last_of : last_of<More...> {};
  template <class Last>
  struct last_of<Last> {
    using type = Last;
  };
  using last = std::remove_cvref_t<typename last_of<Request, Rest...>::type>;

  template <class T>
  struct is_reply : std::false_type {};
  template <class T>
  struct is_reply<reply<T>> : std::true_type {};

  using request = std::remove_cvref_t<Request>;
  static constexpr bool responds_later = is_reply<last>::value;
  static_assert(!std::is_same_v<std::remove_cvref_t<Return>, error>,
                "a handler returns result<T>, which may be an error, and not an error alone");
  static_assert(!std::is_reference_v<Return>, "a handler returns a value and not a reference");
  static constexpr bool is_coroutine = is_task<Return>;
  static_assert(!is_coroutine || !responds_later, "a coroutine responds with co_return");
  using return_type = Return;
  static constexpr bool takes_context = sizeof...(Rest) == (responds_later ? 2 : 1);
  using response = typename response_of<
      std::conditional_t<responds_later, last, std::remove_cv_t<Return>>>::type;
};

template <class T>
struct signature_of;
template <class R, class C, class... A>
struct signature_of<R (C::*)(A...)> : handler_signature<R, A...> {};
template <class R, class C, class... A>
struct signature_of<R (C::*)(A...) const> : handler_signature<R, A...> {};
template <class R, class C, class... A>
struct signature_of<R (C::*)(A...) noexcept> : handler_signature<R, A...> {};
template <class R, class C, class... A>
struct signature_of<R (C::*)(A...) const noexcept> : handler_signature<R, A...> {};

template <class Worker>
concept service_worker = requires {
  &Worker::operator();
};

template <service_worker Worker>
using handler_of = signature_of<decltype(&Worker::operator())>;

template <class Worker>
using service_of =
    service<typename handler_of<Worker>::request, typename handler_of<Worker>::response>;

/// A worker whose types are not visible to the runtime.
class any_worker : public interface {
 public:
  using make_late_response = std::function<std::shared_ptr<late_response>()>;

  /// Returns the response, or `nullopt` if the worker responds later through the object that `later`
  /// creates. An exception ends the worker.
  [[nodiscard]] virtual std::optional<any_result> handle(const any_value& request,
                                                         call_context& context,
                                                         const make_late_response& later) = 0;
};

template <class Worker>
class typed_worker final : public any_worker {
 public:
  template <class Make, class Argument>
  typed_worker(Make& make, Argument& argument) : worker_(make(argument)) {}

  [[nodiscard]] Worker& worker() noexcept { return worker_; }
  [[nodiscard]] bool has_open_tasks() const noexcept { return !tasks_.empty(); }

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    using handler = handler_of<Worker>;
    using response = typename handler::response;
    const auto& request = *static_cast<const typename handler::request*>(content.get());
    if constexpr (handler::is_coroutine) {
      auto target = later();  // It changes the context.
      const auto added = tasks_.add({content, context, std::move(target), [](task_frame& ended) {
                                       return to_any_result(handler::return_type::take(ended));
                                     }});
      if constexpr (handler::takes_context) {
        added->frame = std::move(worker_(request, added->context).frame());
      } else {
        added->frame = std::move(worker_(request).frame());
      }
      tasks_.start(added);
      return std::nullopt;
    } else if constexpr (handler::responds_later) {
      if constexpr (handler::takes_context) {
        worker_(request, context, reply<response>(later()));
      } else {
        worker_(request, reply<response>(later()));
      }
      return std::nullopt;
    } else if constexpr (handler::takes_context) {
      return respond<response>([&]() -> decltype(auto) { return worker_(request, context); });
    } else {
      return respond<response>([&]() -> decltype(auto) { return worker_(request); });
    }
  }

 private:
  template <class Response, class Call>
  static any_result respond(const Call& call) {
    if constexpr (std::is_void_v<decltype(call())>) {
      call();
      return to_any(success{});
    } else {
      return to_any_result<Response>(call());
    }
  }

  Worker worker_;
  task_set tasks_;  // Their frames refer to the worker.
};

/// Two requests with the same number do the same work; 0 means that this is not known. If such
/// requests crash their workers again and again, further ones are rejected for some minutes. A
/// worker class defines it with a function `static std::uint64_t work_id(const Request&)`.
template <class Worker>
[[nodiscard]] std::uint64_t work_id_of([[maybe_unused]] const any_value& content) {
  using request = typename handler_of<Worker>::request;
  if constexpr (requires(const request& r) { Worker::work_id(r); }) {
    return Worker::work_id(*static_cast<const request*>(content.get()));
  } else {
    return 0;
  }
}

}  // namespace troupe::detail

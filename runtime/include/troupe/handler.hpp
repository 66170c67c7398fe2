#pragma once

#include <troupe/interface.hpp>
#include <troupe/request_batch.hpp>
#include <troupe/service.hpp>
#include <troupe/worker.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

// How the function-call operator of a worker becomes a service. It has one of these forms:
//
//   Response operator()(const Request&);
//   Response operator()(const Request&, call_context&);
//   void operator()(const Request&, reply<Response>);                 // responds later
//   void operator()(const Request&, call_context&, reply<Response>);  // responds later
//
// `Response` may be `result<T>` to respond with an error, or `void`. The first two may also be
// coroutines that return `task<Response>`; their arguments stay valid until they end.
//
// A key without `save` may also take its request as `Request&&`, or by value if that cannot be copied.
//
// In each form, `request_batch<Request>` may take the place of `Request`. The response is then a
// `std::vector<Response>` or a `std::vector<result<Response>>` with one element for each request.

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

/// The types of a service whose handler takes an `Argument` and gives an `Outcome`.
template <class Argument, class Outcome>
struct service_types {
  static constexpr bool takes_batches = false;
  using request = Argument;
  using response = Outcome;
};
template <class Request, class Outcome>
struct service_types<request_batch<Request>, Outcome> {
  static_assert(sizeof(Outcome) == 0, "the handler of a batch responds with a std::vector");
};
template <class Request, class Element>
struct service_types<request_batch<Request>, std::vector<Element>> {
  static constexpr bool takes_batches = true;
  using request = Request;
  using response = typename response_of<Element>::type;
};

template <class Parameter>
constexpr bool moves_argument() {
  if constexpr (std::is_reference_v<Parameter>) {
    return std::is_rvalue_reference_v<Parameter> &&
           !std::is_const_v<std::remove_reference_t<Parameter>>;
  } else {
    return !is_copyable<Parameter>();
  }
}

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

  using argument = std::remove_cvref_t<Request>;
  static constexpr bool takes_over = moves_argument<Request>();
  static constexpr bool responds_later = is_reply<last>::value;
  static_assert(!std::is_same_v<std::remove_cvref_t<Return>, error>,
                "a handler returns result<T>, which may be an error, and not an error alone");
  static_assert(!std::is_reference_v<Return>, "a handler returns a value and not a reference");
  static constexpr bool is_coroutine = is_task<Return>;
  static_assert(!is_coroutine || !responds_later, "a coroutine responds with co_return");
  using return_type = Return;
  static constexpr bool takes_context = sizeof...(Rest) == (responds_later ? 2 : 1);
  using outcome = typename response_of<
      std::conditional_t<responds_later, last, std::remove_cv_t<Return>>>::type;
  static constexpr bool takes_batches = service_types<argument, outcome>::takes_batches;
  using request = typename service_types<argument, outcome>::request;
  using response = typename service_types<argument, outcome>::response;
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

/// A class with several handlers. See <troupe/requests.hpp>.
template <class Worker>
concept declares_requests = Worker::requests::is_troupe_one_of;

template <class Worker>
concept service_worker = declares_requests<Worker> || requires {
  &Worker::operator();
};

template <class Worker>
struct worker_types {
  using handler = signature_of<decltype(&Worker::operator())>;
  using handle = service<typename handler::request, typename handler::response>;
};

template <service_worker Worker>
using handler_of = typename worker_types<Worker>::handler;

template <class Worker>
using service_of =
    service<typename handler_of<Worker>::request, typename handler_of<Worker>::response>;

/// What `group::add` returns.
template <service_worker Worker>
using handle_of = typename worker_types<Worker>::handle;

/// A worker whose types are not visible to the runtime.
class any_worker : public interface {
 public:
  using make_late_response = std::function<std::shared_ptr<late_response>()>;

  /// Returns the response, or `nullopt` if the worker responds later through the object that `later`
  /// creates. An exception ends the worker.
  [[nodiscard]] virtual std::optional<any_result> handle(const any_value& request,
                                                         call_context& context,
                                                         const make_late_response& later) = 0;
  /// The same for a service with the option `batch`. The value of the response is `any_results`, with one
  /// element for each entry, and an error goes to all. `context` has the latest of their deadlines.
  [[nodiscard]] virtual std::optional<any_result> handle_batch(
      const any_batch& /*entries*/, call_context& /*context*/,
      const make_late_response& /*later*/) {
    return error{errc::bad_config, "the worker takes no batches"};
  }
};

template <class Handler>
inline constexpr bool may_suspend = Handler::is_coroutine || Handler::responds_later;

template <class Handler>
[[nodiscard]] decltype(auto) argument_for(const typename Handler::argument& request) noexcept {
  if constexpr (Handler::takes_over) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): only this handler gets it, and only once
    return std::move(const_cast<typename Handler::argument&>(request));
  } else {
    return request;
  }
}

/// Converts the response on its way.
class converted_response final : public late_response {
 public:
  using conversion = any_result (*)(any_result);

  converted_response(std::shared_ptr<late_response> target, conversion convert)
      : target_(std::move(target)), convert_(convert) {}
  void deliver(any_result response) override { target_->deliver(convert_(std::move(response))); }
  /// Whoever has the `reply` may still read the request.
  void keep(any_value request) { request_ = std::move(request); }

 private:
  std::shared_ptr<late_response> target_;
  conversion convert_;
  any_value request_;
};

[[nodiscard]] inline error miscounted_batch(std::size_t results, std::size_t requests) {
  std::string text = "the handler must give one result for each request of a batch, but gave ";
  text.append(std::to_string(results)).append(" for ").append(std::to_string(requests));
  return {errc::internal, std::move(text)};
}

/// Turns the vector of a handler into `any_results`.
template <class Handler>
[[nodiscard]] any_result results_of_batch(any_result response) {
  if (!response) return response;
  auto& elements = *static_cast<typename Handler::outcome*>(
      std::const_pointer_cast<void>(*response).get());  // Nobody else has it yet.
  any_results results;
  results.reserve(elements.size());
  for (auto&& element : elements) {
    using element_type = typename Handler::outcome::value_type;  // also of a std::vector<bool>
    results.push_back(to_any_result<typename Handler::response>(element_type(std::move(element))));
  }
  return to_any(std::move(results));
}

template <class Handler>
[[nodiscard]] any_result only_result_of_batch(any_result response) {
  any_result all = results_of_batch<Handler>(std::move(response));
  if (!all) return all;
  const auto& results = *static_cast<const any_results*>(all->get());
  if (results.size() != 1) return miscounted_batch(results.size(), 1);
  return results.front();
}

/// The value becomes a `Response`, which is its own type or a `one_of` that has it.
template <class Response, class Value>
[[nodiscard]] any_result as_response(result<Value>&& outcome) {
  if (!outcome) return std::move(outcome).error();
  return any_value(make_transient<Response>(*std::move(outcome)));
}

template <class Response, class Value>
[[nodiscard]] any_result converted_to(any_result response) {
  return as_response<Response>(typed<Value>(std::move(response)));
}

/// Calls the operator with the signature `Handler`. `content` keeps the request alive.
template <class Handler, class Response = typename Handler::outcome, class Worker>
std::optional<any_result> run_handler(Worker& worker, task_set& tasks,
                                      const typename Handler::argument& request,
                                      const any_value& content, call_context& context,
                                      const any_worker::make_late_response& later) {
  using outcome = typename Handler::outcome;
  const auto call = [&]([[maybe_unused]] call_context& current, auto... rest) -> decltype(auto) {
    if constexpr (Handler::takes_context) {
      return worker(argument_for<Handler>(request), current, std::move(rest)...);
    } else {
      return worker(argument_for<Handler>(request), std::move(rest)...);
    }
  };
  if constexpr (Handler::is_coroutine) {
    auto target = later();  // It changes the context.
    const auto added = tasks.add({content, context, std::move(target), [](task_frame& ended) {
                                    return as_response<Response>(Handler::return_type::take(ended));
                                  }});
    added->frame = std::move(call(added->context).frame());
    tasks.start(added);
    return std::nullopt;
  } else if constexpr (Handler::responds_later) {
    call(context, reply<outcome>(later()));
    return std::nullopt;
  } else if constexpr (std::is_void_v<typename Handler::return_type>) {
    call(context);
    return as_response<Response, success>(success{});
  } else {
    return as_response<Response, outcome>(call(context));
  }
}

template <class Worker>
constexpr void check_leaves_requests() {
  static_assert(!handler_of<Worker>::takes_over,
                "only a key without `save` can take over a message, since others may get it again: "
                "take it as const&");
}

template <class Worker>
class typed_worker final : public any_worker {
 public:
  template <class Make, class Argument>
  typed_worker(Make& make, Argument& argument) : worker_(make(argument)) {
    check_leaves_requests<Worker>();
  }

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    if constexpr (handler::takes_batches) {
      return call_with_batch({{content, context}}, context, later, &only_result_of_batch<handler>);
    } else {
      return call_handler(content, context, later);
    }
  }

  [[nodiscard]] std::optional<any_result> handle_batch(const any_batch& entries,
                                                       call_context& context,
                                                       const make_late_response& later) override {
    if constexpr (handler::takes_batches) {
      return call_with_batch(entries, context, later, &results_of_batch<handler>);
    } else {
      return any_worker::handle_batch(entries, context, later);
    }
  }

 private:
  using handler = handler_of<Worker>;

  std::optional<any_result> call_with_batch(any_batch entries, call_context& context,
                                            const make_late_response& later,
                                            converted_response::conversion convert) {
    std::shared_ptr<converted_response> target;
    if constexpr (handler::is_coroutine || handler::responds_later) {
      target = std::make_shared<converted_response>(later(), convert);
      for (batch_entry& entry : entries)
        entry.context.set_open_request_key(context.open_request_key());
    }
    const any_value content = to_any(typename handler::argument(std::move(entries)));
    if (target) target->keep(content);
    std::optional<any_result> response = call_handler(content, context, [&] { return target; });
    if (!response) return std::nullopt;
    return convert(*std::move(response));
  }

  std::optional<any_result> call_handler(const any_value& content, call_context& context,
                                         const make_late_response& later) {
    const auto& request = *static_cast<const typename handler::argument*>(content.get());
    return run_handler<handler>(worker_, tasks_, request, content, context, later);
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

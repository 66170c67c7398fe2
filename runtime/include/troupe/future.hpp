#pragma once

#include <troupe/service.hpp>

#include <future>
#include <type_traits>
#include <utility>

namespace troupe {

/// Begins a call for a thread outside of the node. The future always gets a value or an error by the
/// deadline. Handlers use `co_await` instead, and in a simulation no time passes while a future waits.
///
///   auto price = troupe::call_async(prices, {"tea", 2}, 50ms);
///   auto left = troupe::call_async(stock, "tea", 50ms);
///   use(price.get(), left.get());
template <class Request, class Response>
[[nodiscard]] std::future<result<Response>> call_async(const service<Request, Response>& target,
                                                       std::type_identity_t<Request> request,
                                                       time_limit max_time) {
  std::promise<result<Response>> promise;
  auto future = promise.get_future();
  target.call(std::move(request), max_time,
              [promise = std::move(promise)](result<Response> response) mutable {
                promise.set_value(std::move(response));
              });
  return future;
}

}  // namespace troupe

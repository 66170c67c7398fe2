#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/result.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace troupe {

/// The response of a service whose handler returns nothing.
struct success {};

namespace detail {

/// A request on its way to a service.
struct outgoing_request {
  any_value content;
  time_point deadline;
  // Of the request that caused this one. If they are empty, the node generates them.
  request_id id = {};
  trace_id trace = {};
  shared_attributes attributes = {};
};

/// Sends requests to one service. It stays valid over restarts, and after the service was removed
/// or the node was destroyed. Thread-safe.
class service_client : public interface {
 public:
  [[nodiscard]] virtual time_point now() const = 0;
  /// Calls `done` exactly once, at the latest shortly after the deadline.
  virtual void send(outgoing_request request, std::function<void(any_result)> done) = 0;
  /// Blocks until the response is there.
  [[nodiscard]] virtual any_result call(outgoing_request request) = 0;
  /// Counts a request as failed that the node has rejected before it reached the service.
  virtual void count_rejection() = 0;
  /// See `service::invalidate`. Null stands for all requests.
  [[nodiscard]] virtual error invalidate(const any_value& /*request*/) {
    return {errc::bad_input, "the service has no cache on this node"};
  }
};

/// Answers every call with `unavailable`, at once.
[[nodiscard]] std::shared_ptr<service_client> missing_service();

/// A year at most, so that a caller may pass `duration::max()`.
[[nodiscard]] inline time_point deadline_after(time_point now, duration max_time) {
  return now + std::min<duration>(max_time, std::chrono::years(1));
}

template <class Response>
[[nodiscard]] result<Response> typed(any_result response) {
  if (!response) return std::move(response).error();
  // A copy, because others may read the same response.
  return *static_cast<const Response*>(response->get());
}

}  // namespace detail

/// Calls one service of a node. `node::add` returns it. Copies call the same service.
///
/// Every call gets exactly one response: the value of a worker or its error; `poisoned` if the
/// request crashed its workers; `crashed` if it crashed one and was not tried again, or if its
/// `work_id` threw; `overloaded` or `unavailable` if no worker could take it; `deadline_exceeded`;
/// what an interceptor decides, such as `rate_limited`;
/// or `stopping` while the node stops. All of these errors but `poisoned` are of the moment: the same
/// request may succeed later, after `retry_after` if that is set.
///
/// Thread-safe. It may outlive the node; calls then get `stopping`.
template <class Request, class Response>
class service {
 public:
  using request_type = Request;
  using response_type = Response;

  /// A handle of no service, to assign to later. Its calls get `unavailable`, on the calling thread.
  service() : client_(detail::missing_service()) {}
  explicit service(std::shared_ptr<detail::service_client> client) : client_(std::move(client)) {}

  /// Returns a handle whose calls carry a caller, a routing key or a priority:
  ///
  ///   prices.with({.caller = "billing", .routing_key = user}).call(order, 50ms);
  ///
  /// Members that have their defaults are taken from this handle, or else from the `call_context`.
  [[nodiscard]] service with(call_attributes attributes) const {
    service out = *this;
    out.attributes_ =
        detail::merged(std::make_shared<const call_attributes>(std::move(attributes)), attributes_);
    return out;
  }

  /// Blocks until the response is there, for `max_time` at most. Returns `bad_input` on the threads
  /// that the actors of a node share, because blocking them could stop the node: pass a callback
  /// there.
  [[nodiscard]] result<Response> call(Request request, duration max_time) const {
    return detail::typed<Response>(
        client_->call({.content = detail::to_any(std::move(request)),
                       .deadline = detail::deadline_after(client_->now(), max_time),
                       .attributes = attributes_}));
  }

  /// Does not block. `done` is called exactly once, on a thread of the node, and must not block
  /// either. Its exceptions are logged.
  void call(Request request, duration max_time, std::function<void(result<Response>)> done) const {
    call(std::move(request), detail::deadline_after(client_->now(), max_time), {}, std::move(done));
  }

  /// Like the second function, for a request that entered the node in another way, for example by an
  /// HTTP route: the call has its deadline and its ids.
  void call(Request request, time_point deadline, const log_context& ids,
            std::function<void(result<Response>)> done) const {
    client_->send({.content = detail::to_any(std::move(request)),
                   .deadline = deadline,
                   .id = ids.request,
                   .trace = ids.trace,
                   .attributes = attributes_},
                  [done = std::move(done)](detail::any_result response) {
                    done(detail::typed<Response>(std::move(response)));
                  });
  }

  /// For workers that are `blocking`: like the first function, with the deadline and the ids of the
  /// request that the worker handles.
  [[nodiscard]] result<Response> call(Request request, const call_context& context) const {
    return detail::typed<Response>(client_->call(part_of(std::move(request), context)));
  }

  /// For workers: like the second function, with the deadline and the ids of the request that the
  /// worker handles. `done` is called on the worker, between two requests, so it may use the
  /// worker's members. If the worker has ended, `done` is destroyed without a call.
  void call(Request request, const call_context& context,
            std::function<void(result<Response>)> done) const {
    client_->send(part_of(std::move(request), context),
                  [scope = context.scope(), key = context.open_request_key(),
                   done = std::move(done)](detail::any_result response) mutable {
                    scope->post(key, [done = std::move(done), response = std::move(response)] {
                      done(detail::typed<Response>(response));
                    });
                  });
  }

  /// Removes the cached response to this request, or all of them. Later calls on this node get none
  /// that was begun before. Does not block. Returns `bad_input` if the service has no cache here.
  error invalidate(Request request) const {
    return client_->invalidate(detail::to_any(std::move(request)));
  }
  error invalidate_all() const { return client_->invalidate(nullptr); }

  [[nodiscard]] const std::shared_ptr<detail::service_client>& client() const noexcept {
    return client_;
  }

 private:
  [[nodiscard]] detail::outgoing_request part_of(Request request,
                                                 const call_context& context) const {
    return {.content = detail::to_any(std::move(request)),
            .deadline = context.deadline(),
            .id = context.id(),
            .trace = context.trace(),
            .attributes = detail::merged(attributes_, context.nested_attributes())};
  }

  std::shared_ptr<detail::service_client> client_;
  detail::shared_attributes attributes_;
};

}  // namespace troupe

#pragma once

#include <troupe/http.hpp>

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/grpc/grpc_wire.hpp"
#include "runtime/http/route_table.hpp"

namespace troupe::http {

// The route of a gRPC method has one of these as the type of its request body.
inline constexpr std::string_view grpc_single_request = "application/grpc; requests=one";
inline constexpr std::string_view grpc_streamed_requests = "application/grpc; requests=stream";
// A route with this type of response has a handler that only parses its request and sends it to a service.
inline constexpr std::string_view grpc_service_response = "application/grpc; from=service";

[[nodiscard]] inline bool is_grpc_route(const http_route& route) {
  if (route.request_body.empty()) return false;
  const std::string& type = route.request_body.front().type;
  return type == grpc_single_request || type == grpc_streamed_requests;
}

/// The text of a response that `error_response` has made.
[[nodiscard]] std::string error_text_of(const http_response& response);

/// What the handler of a call has ordered, and the event loop has not taken yet.
struct grpc_orders {
  struct message {
    std::string bytes;  // with its prefix
    std::move_only_function<void()> sent = {};
  };

  /// Asks that the latest message counts with this size, which was unknown until the handler's thread inflated it.
  /// If there is no memory for it, the call ends.
  struct reservation {
    std::uint64_t bytes = 0;
    std::move_only_function<void()> granted = {};
  };

  std::optional<reservation> inflated = {};
  std::optional<http_fields> headers = {};
  std::list<message> messages = {};
  std::move_only_function<void(std::optional<grpc_frame>)> reader = {};
  std::optional<grpc_status> status = {};
  http_fields trailers = {};
};

/// Carries the orders of one gRPC call from its handler to the event loop. Thread-safe.
///
/// Modules and the node wrap the handlers of routes, so a call has to reach its handler as an `http_request`
/// and an `http_responder`. The channel travels as the owner of the request's receipt. The handler
/// announces orders with `http_responder::expire_at`, and the last ones with its response.
class grpc_channel {
 public:
  struct terms {
    time_point deadline;
    bool streams_requests = false;
    std::uint64_t max_message_bytes = 0;
    grpc_encoding body_encoding = grpc_encoding::identity;  // of the only message
    bool uses_gzip = false;  // The client compresses, so large responses are compressed too.
    bool is_brief =
        false;  // Its handler returns in microseconds, unless the service's router blocks.
  };

  grpc_channel(const terms& fixed, const route_table& routes) : terms_(fixed), routes_(&routes) {}

  static void attach(const std::shared_ptr<grpc_channel>& channel, http_request& request) {
    request.attributes.receipt = {&channel->receipt_, owner{channel}};
  }
  /// Returns null for a request that is no gRPC call.
  [[nodiscard]] static std::shared_ptr<grpc_channel> of(const http_request& request) {
    const owner* found = std::get_deleter<owner>(request.attributes.receipt);
    return found == nullptr ? nullptr : found->channel;
  }

  [[nodiscard]] const terms& call_terms() const noexcept { return terms_; }

  /// Lets `change` add orders, unless the call is over. Returns true if they have to be announced.
  template <class Change>
  bool order(const Change& change) {
    const std::lock_guard hold(lock_);
    if (routes_ == nullptr || is_finished_) return false;
    if (!orders_) orders_ = std::make_unique<grpc_orders>();
    change(*orders_);
    is_finished_ = orders_->status.has_value();
    return !std::exchange(is_announced_, true);
  }

  /// Returns null if there are none.
  [[nodiscard]] std::unique_ptr<grpc_orders> take() {
    const std::lock_guard hold(lock_);
    is_announced_ = false;
    return std::exchange(orders_, {});
  }

  /// Ignores all further orders. Callbacks may own the call, so this is what frees it.
  void close() {
    std::unique_ptr<grpc_orders> dropped;  // They end after the lock is released.
    const std::lock_guard hold(lock_);
    routes_ = nullptr;
    std::swap(dropped, orders_);
  }

  /// Empty after `close`.
  [[nodiscard]] std::vector<route_ptr> routes() const {
    const std::lock_guard hold(lock_);
    return routes_ == nullptr ? std::vector<route_ptr>() : routes_->all();
  }

 private:
  struct owner {
    std::shared_ptr<grpc_channel> channel;
    void operator()(call_receipt* /*member*/) { channel.reset(); }
  };

  const terms terms_;
  call_receipt receipt_;
  mutable std::mutex lock_;
  const route_table* routes_;  // null once it is closed
  std::unique_ptr<grpc_orders> orders_;
  bool is_announced_ = false;
  bool is_finished_ = false;
};

}  // namespace troupe::http

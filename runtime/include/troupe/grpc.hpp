#pragma once

#include <troupe/grpc_status.hpp>
#include <troupe/http.hpp>
#include <troupe/protobuf.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

// Offers methods of gRPC on the HTTP port of a node, see docs/guides/grpc.md. A method is a route, so it has
// the tokens, limits, metrics and spans of routes. A program that includes this header links troupe::grpc.
//
//   node.add_route(troupe::grpc_route("shop.Prices/Quote", prices, 50ms));

namespace troupe {

/// One call, as its handler sees it. Thread-safe, never blocks, and may outlive the node. If the last
/// pointer to it is dropped before the call is finished, the client gets INTERNAL.
///
/// Callbacks run on the threads of the method, never within the function that takes them; one of `read` may
/// run at the same time as one of `write`. They may own the call. If one throws, the client gets INTERNAL.
/// Once the call is over, they are destroyed without being run, and all orders are ignored.
class grpc_call : public interface {
 public:
  /// Its `headers` are the metadata, with names in lower case; the values of names that end in "-bin" are
  /// decoded. Its `body` is the message, unless the method `streams_requests`. Its `stop`, which is also
  /// `attributes.cancel`, signals that the call was cancelled, has expired or has lost its connection.
  [[nodiscard]] virtual const http_request& request() const = 0;
  /// That of the client, or `max_time` of the method if that is earlier. By the clock of `request().received`.
  [[nodiscard]] virtual time_point deadline() const = 0;
  /// The names of all methods of the node, such as "shop.Prices/Quote". Empty once the call is over.
  [[nodiscard]] virtual std::vector<std::string> methods() const = 0;

  /// Asks for the next message of a method that `streams_requests`; `nullopt` means that the client has sent
  /// all. A client is slowed down until its messages are asked for. Throws std::logic_error if the callback
  /// of the last `read` is still waiting.
  virtual void read(std::move_only_function<void(std::optional<std::string>)> next) = 0;
  /// Sends the metadata that precedes the messages. Throws std::logic_error if it or a message was sent
  /// before, and std::invalid_argument for a name or value that gRPC does not allow.
  virtual void send_metadata(const http_fields& metadata) = 0;
  /// Sends a message after all earlier ones. `sent`, which may be empty, runs when the client's window has
  /// taken it. Wait for that before you make more: unsent messages count against `http.buffer_bytes`.
  virtual void write(std::string_view message, std::move_only_function<void()> sent) = 0;

  /// Ends the call after the messages that were written. `trailers` are checked like metadata.
  virtual void finish(grpc_status status, const http_fields& trailers) = 0;
  void finish(grpc_status status = {}) { finish(std::move(status), {}); }
  /// Sends a last message, and ends the call with OK.
  virtual void reply(std::string_view message) = 0;
  /// Ends the call with the status of an error. What `error_response` hides goes to the log only.
  virtual void fail(const error& reason) = 0;

  /// Runs `work` on a thread of the method, like `http_responder::resume`. It runs also if the call is over.
  virtual void resume(std::move_only_function<void()> work) = 0;
};

using grpc_call_ptr = std::shared_ptr<grpc_call>;

/// A method whose messages are bytes. The members without a comment are those of `http_route`.
struct grpc_method {
  std::string name;  // "package.Service/Method"; also the label `endpoint` of its metrics
  std::string description = {};
  http_access access = http_access::operator_;
  http_executor executor = http_executor::work;
  // If true, the handler starts with the call and reads the messages. Otherwise it starts when the only
  // message is there. Either kind may write any number of messages.
  bool streams_requests = false;
  duration max_time = std::chrono::minutes(1);  // of the whole call; `duration::max()`: no limit
  std::function<void(const grpc_call_ptr&)> handler = {};
  std::function<void()> on_overload = {};
  bool awaits_services = false;
  bool admits_readers = false;
  bool admits_limited_tokens = false;
};

/// Returns the route of a method, for `node::add_route` or the `routes` of a module. Throws
/// std::invalid_argument if the name has another form, or if there is no handler.
[[nodiscard]] http_route grpc_route(grpc_method method);

namespace detail {
[[nodiscard]] http_route grpc_service_route(const std::string& name, const protobuf_service& target,
                                            duration max_time);
}  // namespace detail

/// Returns the route of a unary method that calls the service. A call may take `max_time`, or less if the
/// client has a deadline. It needs the token of an operator; change the route's `access` to let others call.
///
/// Throws std::invalid_argument if the program contains the .proto of that gRPC service, and this has no
/// such unary method with these two types.
template <class Request, class Response>
[[nodiscard]] http_route grpc_route(const std::string& name,
                                    const service<Request, Response>& target, time_limit max_time) {
  return detail::grpc_service_route(name, detail::protobuf_service_of(target), max_time.value);
}

}  // namespace troupe

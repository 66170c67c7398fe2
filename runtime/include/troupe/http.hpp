#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// The types with which a program adds paths to the HTTP server of its node. docs/reference/http.md explains
// what the server does before and after a handler.
//
//   node.add_route({.path = "/v1/stock",
//                   .name = "stock",
//                   .description = "How many items are in stock.",
//                   .handler = [](troupe::http_request, troupe::http_responder respond) {
//                     respond({.body = R"({"tea": 7})"});
//                   }});

namespace troupe {

/// Names with their values, in the order in which they are sent.
using http_fields = std::vector<std::pair<std::string, std::string>>;

/// Who may use a route. The last three are the roles of tokens, and each includes those above it.
enum class http_access : std::uint8_t {
  anybody,    // The route needs no token.
  local,      // It needs none if the node listens on loopback, and otherwise that of a viewer.
  viewer,     // It reads the state of the node, or does work for the caller.
  operator_,  // It changes how the node behaves.
  admin       // It reveals what other clients have sent.
};

[[nodiscard]] std::string_view to_string(http_access access) noexcept;

/// A complete request of a client that may use the route.
struct http_request {
  std::string method = {};
  std::string path = {};
  http_fields parameters = {};  // of the query string, decoded
  http_fields headers = {};
  std::string body = {};
  request_id id = {};         // from the header X-Request-Id, or else assigned by the node
  trace_id trace = {};        // from the header traceparent, or else assigned by the node
  client_id client = {};      // stands for the client's address, or for `http.client_header`
  time_point received = {};   // when its last byte arrived, by std::chrono::steady_clock
  std::stop_token stop = {};  // signals that nobody waits for the response any more
  std::string user = {};      // the name of its token; empty without a known one
  // For `service::with_attributes`. The caller is what `http.client_header` names, or else `user`, or else the
  // client's address. The others are from the headers X-Routing-Key, Troupe-Priority, Troupe-Version and
  // tracestate.
  call_attributes attributes = {};
  http_fields path_parameters = {};  // the parts such as {id} in the path of the route, decoded
  http_access role = http_access::anybody;  // of its token, also if it needed none
  std::vector<std::string> projects = {};   // to which its token is limited; empty means all
  bool may_write = true;  // false if `http.writes_need_operator` is set and `role` is lower

  /// Return the first value with this name, which refers to the request. The case of a header's
  /// name does not matter.
  [[nodiscard]] std::optional<std::string_view> header(std::string_view name) const;
  [[nodiscard]] std::optional<std::string_view> parameter(std::string_view name) const;
  [[nodiscard]] std::optional<std::string_view> path_parameter(std::string_view name) const;

  /// Whether its token is that of an operator or an admin, and not limited to projects.
  [[nodiscard]] bool is_from_operator() const noexcept {
    return role >= http_access::operator_ && projects.empty();
  }

  /// Returns `attributes` with the `idempotency_key` from the header Idempotency-Key, if there is one.
  /// Use them for at most one call to each key, because a second call would count as a retry of the first.
  [[nodiscard]] call_attributes idempotent_attributes() const;
};

struct http_response {
  int status = 200;  // 200 to 599
  std::string content_type = "application/json";
  std::string body = {};
  http_fields headers = {};  // in addition to those of the server
  duration retry_after{0};   // sent with status 429 and 503, rounded up to at least one second
  std::string hidden_reason = {};  // is logged with the ids of the request, and never sent
};

/// Returns the HTTP status that tells a client how to react to this error.
[[nodiscard]] int http_status_of(errc code) noexcept;

/// Returns the response to a request that failed: `{"error":{"code":"bad_input","what":"..."}}`.
/// It leaves out the text of `crashed` and `poisoned`, and each private part (<troupe/support/private_text.hpp>).
/// The whole text is then the `hidden_reason`.
[[nodiscard]] http_response error_response(const error& error);

/// The same for a route that manages the node. A request that `is_from_operator` also gets the private parts.
[[nodiscard]] http_response order_error_response(error reason, const http_request& request);

/// The same for a request whose only effect is the call that has failed. Unless the error `may_have_run`, it adds
/// the header `Troupe-May-Have-Run: false`.
[[nodiscard]] http_response call_error_response(const error& error);

/// The body of a response that is sent piece by piece. If the last owner drops it before `finish`, the client
/// gets what was written, and then sees a broken transfer. Thread-safe, never blocks, and may outlive the node.
///
/// The server cuts it off and signals the request's `stop` if the client leaves, if a piece has waited for
/// `http.request_time`, or at the request's deadline (`http_route::max_time`, `http_responder::expire_at`).
/// Between two events of the type text/event-stream, it sends a comment after each 15 s without a piece.
class http_stream : public interface {
 public:
  /// A `write` aborts the stream if more than this still waits for the client.
  static constexpr std::uint64_t max_unsent_bytes = 16U << 20U;

  /// Sends the bytes after all earlier ones. `sent` may be empty, and is called exactly once: with true when
  /// it is time for the next piece, and with false if the stream is over. It runs on an event loop, so it must
  /// not block. With false it may run on any thread, also within `write`.
  virtual void write(std::string bytes, std::move_only_function<void(bool)> sent) = 0;
  /// Ends the body after all that was written.
  virtual void finish() = 0;
};

namespace detail {

/// The server's side of an `http_responder`.
class http_exchange : public interface {
 public:
  virtual void respond(http_response response) = 0;
  virtual void resume(std::move_only_function<void()> work) = 0;
  virtual void expire_at(time_point deadline) = 0;
  /// Returns null if it cannot stream.
  virtual std::shared_ptr<http_stream> stream(const http_response& /*head*/) { return nullptr; }
  virtual void when_quiet(std::move_only_function<void()> /*work*/) {}
};

}  // namespace detail

/// Sends the response to one request, now or later. Only the first response counts. If the last copy
/// is destroyed without one, the client gets status 500. Thread-safe, never blocks, and may outlive
/// the node.
class http_responder {
 public:
  explicit http_responder(std::shared_ptr<detail::http_exchange> exchange)
      : exchange_(std::move(exchange)) {}

  void operator()(http_response response) const { exchange_->respond(std::move(response)); }

  /// Responds with the status and headers of `head` now. Its body, if any, is the first piece. Never returns
  /// null: if there has been a response already, the stream is over from the start.
  [[nodiscard]] std::shared_ptr<http_stream> stream(const http_response& head) const;

  /// Runs `work` on a thread of the route, ahead of requests that have not begun. Use it in callbacks
  /// of actors for what takes long, such as writing a large response. If `work` throws, the client
  /// gets status 500. It is not run if the server has stopped.
  void resume(std::move_only_function<void()> work) const { exchange_->resume(std::move(work)); }

  /// The client gets status 504 if there is no response by this time. It replaces the `max_time` of
  /// the route, for requests that bring a deadline of their own.
  void expire_at(time_point deadline) const { exchange_->expire_at(deadline); }

  /// Runs `work` once if neither a response nor a stream has begun 15 s from now, so that it can begin a stream
  /// before a proxy gives up. It runs on an event loop, and must not block. A later call replaces it.
  void when_quiet(std::move_only_function<void()> work) const {
    exchange_->when_quiet(std::move(work));
  }

 private:
  std::shared_ptr<detail::http_exchange> exchange_;
};

/// The threads on which a handler runs. Each executor has a queue and limits of its own, so the
/// requests of one never wait for those of another.
enum class http_executor : std::uint8_t {
  event_loop,  // a thread that serves many connections: the handler must return in microseconds
  metrics,     // one thread that is reserved for /metrics
  status,      // two threads for what operators read
  control,     // two threads for what operators order
  work         // `http.threads` threads; a node that drains rejects new requests for them
};

/// A parameter of the query string. The server rejects a request if one that is required is missing,
/// or if a value is none of the choices. The handler checks everything else.
struct http_parameter {
  std::string name;
  std::string description;
  std::string type = "string";            // in JSON Schema: string, integer, number or boolean
  std::vector<std::string> choices = {};  // if it is empty, every value is allowed
  bool required = false;
  std::string example = {};
};

/// One form of a body, for the OpenAPI document.
struct http_content {
  std::string type = "application/json";
  std::string schema = {};  // a key of `http_route::schemas`; empty if the body is not described
};

/// If a handler throws, the client gets status 500 and the log gets the reason. A handler should not
/// wait for anything: it passes the responder on to whoever will have the result.
using http_handler = std::function<void(http_request, http_responder)>;

/// One row of the table from which a node serves requests and writes its OpenAPI document.
struct http_route {
  std::string method = "GET";  // GET, POST, PUT, PATCH or DELETE; a GET route also answers HEAD
  std::string path;            // is matched exactly, but a part such as {key} matches any one part
  std::string name;            // the label `endpoint` of its metrics; routes may share one
  std::string description;
  http_access access = http_access::operator_;
  http_executor executor = http_executor::work;
  // Unless the method is GET, a request with any other parameter is rejected.
  std::vector<http_parameter> parameters = {};
  std::vector<http_content> request_body = {};  // if it is empty, a request with a body is rejected
  std::vector<http_content> response_body = {http_content{}};
  std::map<std::string, std::string> schemas = {};  // JSON Schemas as text, by name
  duration max_time = std::chrono::minutes(1);      // after that the client gets status 504
  http_handler handler;
  // Is called when the server has no capacity for a request and the handler never sees it, so that
  // it can count against an objective. That includes requests that end while they wait for a
  // thread. It must be thread-safe, and must neither block nor throw. May be empty.
  std::function<void()> on_overload = {};
  // Whether its requests are spans. Those of the executors `metrics` and `status` never are.
  bool is_traced = true;
  // For a module whose route copies the handle of a service that it has not added yet. The node calls
  // `routes` again after `add_services`, and takes the handler from there. `service_route` sets it.
  bool awaits_services = false;
  // Whether the request's `stop` cancels the calls with its `attributes`. `service_route` sets it. The server takes
  // the successful responses of such a route for those of a service, and does not look for private parts in them.
  bool cancels_calls = false;
  // With `http.writes_need_operator`, every method but GET needs at least an operator. Set this to keep
  // `access` even then, if the handler stores nothing, or only where the request `may_write`.
  bool admits_readers = false;
  // A token that is limited to projects gets status 403, unless the route is for anybody. Set this if
  // the handler keeps to the request's `projects`, or has to do with no project's data.
  bool admits_limited_tokens = false;
  // The handler of a request with a smaller body runs on the event loop, which saves a change of threads. It
  // must then return in microseconds. Limits, draining and `resume` stay those of `executor`. Not for gRPC.
  std::uint32_t inline_below_bytes = 0;
  // For schemas that are known only later. It completes a copy of the route whenever the OpenAPI document is
  // written, and must be thread-safe. May be empty.
  std::function<void(http_route&)> describe = {};
  // Whether pages of `http.allowed_origins` may use it. `service_route` sets it.
  bool admits_origins = false;
  // Is asked on a thread of `executor` if a request has a Content-Encoding. With true, the handler gets the body
  // without gzip or deflate, and without that header. If it is empty, the handler gets what was sent.
  std::function<bool(const http_request&)> decompresses = {};
};

}  // namespace troupe

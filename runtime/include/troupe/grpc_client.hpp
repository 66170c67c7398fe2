#pragma once

// A unary method of another gRPC server as a service of the node. Link the target troupe::grpc_client.
// docs/guides/grpc-client.md is the guide.
//
//   auto quotes = troupe::add_grpc_client<shop::Order, shop::Price>(
//       node, "quotes", "shop.Prices/Quote", {.server = {.url = "https://prices.example:50051"}});
//
//   troupe::result<shop::Price> price = co_await quotes.call(order);

#include <troupe/group.hpp>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/resilience/retry_budget.hpp>
#include <troupe/simulated_server.hpp>
#include <troupe/support/blocking_grpc.hpp>

#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace google::protobuf {
class Message;  // NOLINT(readability-identifier-naming): Protobuf names it
}

namespace troupe {

struct grpc_client_options {
  grpc_target server;
  // Whether it does no harm if the server executes a call twice. Then a call is also repeated after UNAVAILABLE or a
  // lost connection. Otherwise it is repeated only if the server is known not to have begun with it.
  bool is_idempotent = false;
  resilience::retry_backoff backoff = {};
  resilience::retry_budget::options budget = {};  // of each worker
  bool passes_trace = true;                       // as the metadata traceparent and tracestate
  // Each worker has one thread, its own connections and up to `concurrent` calls. A call is sent once.
  service_options service = {};
};

/// As the type of the request, it gives each call metadata of its own.
template <class Message>
struct grpc_outgoing {
  Message message = {};
  http_fields metadata = {};  // Names are in lower case. Those that end in "-bin" take any bytes.
};

/// As the type of the response, it shows the server's metadata. A status that would be the error `bad_input`, such as
/// NOT_FOUND, is then a response with an empty message.
template <class Message>
struct grpc_incoming {
  grpc_status status = {};
  Message message = {};
  http_fields headers = {};
  http_fields trailers = {};
};

/// What a simulated method answers, and when.
template <class Message>
struct simulated_grpc_response {
  Message message = {};
  grpc_status status = {};
  duration delay{0};
};

namespace detail {

/// The part of a worker that does not depend on the types.
class grpc_caller : public interface {
 public:
  /// Runs on the worker. The outcome is that of the last attempt; `failure` is empty if its status is OK.
  using callback = std::function<void(grpc_outcome, error failure)>;

  virtual void call(const google::protobuf::Message& request, const http_fields& metadata,
                    call_context& context, callback done) = 0;
  [[nodiscard]] virtual error parse(std::string_view bytes,
                                    google::protobuf::Message& response) const = 0;
};

/// Checks the arguments of `add_grpc_client`, and returns what makes the caller of each worker.
[[nodiscard]] std::function<std::unique_ptr<grpc_caller>()> grpc_callers(
    group& parent, const std::string& name, const std::string& method,
    const grpc_client_options& options, const google::protobuf::Message& request,
    const google::protobuf::Message& response);

[[nodiscard]] simulated_response simulated_grpc_reply(const google::protobuf::Message& message,
                                                      const grpc_status& status, duration delay);

template <class Message>
const Message& message_in(const Message& plain) {
  return plain;
}
template <class Message>
const Message& message_in(const grpc_outgoing<Message>& request) {
  return request.message;
}
template <class Message>
const Message& message_in(const grpc_incoming<Message>& response) {
  return response.message;
}

template <class Request, class Response>
struct grpc_client_worker {
  void operator()(const Request& request, call_context& context,
                  const reply<Response>& respond) const {
    const auto done = [parser = caller.get(), respond](grpc_outcome outcome, error failure) {
      respond(response_from(*parser, std::move(outcome), std::move(failure)));
    };
    if constexpr (protobuf_message<Request>) {
      caller->call(request, {}, context, done);
    } else {
      caller->call(request.message, request.metadata, context, done);
    }
  }

  // NOLINTNEXTLINE(performance-unnecessary-value-param): a grpc_response takes its parts
  static result<Response> response_from(const grpc_caller& parser, grpc_outcome outcome,
                                        error failure) {
    Response response;
    if constexpr (protobuf_message<Response>) {
      if (!failure) failure = parser.parse(outcome.message, response);
    } else {
      if (!failure) failure = parser.parse(outcome.message, response.message);
      if (failure.code == errc::bad_input && outcome.failure == errc::none) failure = {};
      response.status = std::move(outcome.status);
      response.headers = std::move(outcome.headers);
      response.trailers = std::move(outcome.trailers);
    }
    if (failure) return failure;
    return response;
  }

  std::unique_ptr<grpc_caller> caller;
};

}  // namespace detail

/// `Request` and `Response` are Protobuf messages, which may be wrapped in `grpc_outgoing` and `grpc_incoming`. `method` is
/// "package.Service/Method". It connects with the first call.
///
/// Throws like `group::add`, and std::invalid_argument for wrong options, or if the program contains the .proto of that
/// gRPC service and this has no such unary method with these two types.
template <class Request, class Response>
service<Request, Response> add_grpc_client(group& parent, const std::string& name,
                                           const std::string& method, grpc_client_options options) {
  options.service.retries.attempts = options.service.max_attempts();  // also for items
  return parent.add_workers(
      name,
      [make = detail::grpc_callers(parent, name, method, options, detail::message_in(Request()),
                                   detail::message_in(Response()))](worker_context&) {
        return detail::grpc_client_worker<Request, Response>{make()};
      },
      options.service);
}

/// Answers for a method in a simulation: `world.serve("https://prices.example:50051/shop.Prices/Quote", ...)`.
/// `answer` gets the request with its metadata, and must not block.
template <class Request, class Response>
[[nodiscard]] simulated_server simulated_grpc_method(
    std::function<simulated_grpc_response<Response>(const grpc_outgoing<Request>&, rng&)> answer) {
  return [answer = std::move(answer)](const http_request& seen, rng& random) {
    grpc_outgoing<Request> request{.metadata = seen.headers};
    if (!request.message.ParseFromString(seen.body))
      return detail::simulated_grpc_reply(Response(), {grpc_code::internal, "another type"}, {});
    const simulated_grpc_response<Response> response = answer(request, random);
    return detail::simulated_grpc_reply(response.message, response.status, response.delay);
  };
}

}  // namespace troupe

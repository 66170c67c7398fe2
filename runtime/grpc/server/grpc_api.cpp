// The functions of the public interface (runtime/include/troupe/grpc.hpp).

#include <troupe/grpc.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <atomic>
#include <stdexcept>
#include <utility>

#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/grpc/server/nghttp2_server.hpp"
#include "runtime/http/idempotency_key.hpp"

namespace troupe {
namespace {

using http::grpc_orders;

constexpr std::size_t min_gzip_bytes = 1024;  // less than that fits into one packet
// A response of this size is written faster than it is handed to another thread.
constexpr std::size_t max_inline_bytes = 4096;

http_fields headers_of(const http_fields& metadata) {
  auto headers = http::encode_grpc_metadata(metadata);
  if (!headers) throw std::invalid_argument(headers.error().text);
  std::size_t bytes = 0;
  for (const auto& [name, value] : *headers) bytes += name.size() + value.size() + 32;
  if (bytes > 16384) throw std::invalid_argument("the metadata of a response has at most 16 KiB");
  return *std::move(headers);
}

class channel_call final : public grpc_call, public std::enable_shared_from_this<channel_call> {
 public:
  channel_call(http_request&& request, http_responder respond,
               std::shared_ptr<http::grpc_channel> channel)
      : request_(std::move(request)), respond_(std::move(respond)), channel_(std::move(channel)) {}

  [[nodiscard]] const http_request& request() const override { return request_; }
  [[nodiscard]] time_point deadline() const override { return channel_->call_terms().deadline; }
  [[nodiscard]] std::vector<std::string> methods() const override {
    std::vector<std::string> names;
    for (const auto& route : channel_->routes())
      if (http::is_grpc_route(*route)) names.push_back(route->path.substr(1));
    return names;
  }

  void read(std::move_only_function<void(std::optional<std::string>)> next) override {
    if (!next) throw std::invalid_argument("the reader of the next message is empty");
    if (!channel_->call_terms().streams_requests)
      throw std::logic_error("only a method that `streams_requests` reads");
    auto reader = [self = shared_from_this(),
                   next = std::move(next)](std::optional<http::grpc_frame> frame) mutable {
      self->resume([self, next = std::move(next), frame = std::move(frame)]() mutable {
        self->pass_on(std::move(frame), std::move(next));
      });
    };
    order([&](grpc_orders& orders) {
      if (is_reading_.exchange(true)) throw std::logic_error("a call has one `read` at a time");
      orders.reader = std::move(reader);
    });
  }

  void send_metadata(const http_fields& metadata) override {
    http_fields headers = headers_of(metadata);
    order([&](grpc_orders& orders) {
      if (std::exchange(has_headers_, true))
        throw std::logic_error("metadata is sent once, and before the first message");
      orders.headers = std::move(headers);
    });
  }

  /// Like `send_metadata`, but it leaves with the response, which must follow.
  void label_response(const std::string& version) {
    if (!std::ranges::all_of(version, is_printable)) return;
    channel_->order([&](grpc_orders& orders) {
      orders.headers.emplace().emplace_back("troupe-version", trimmed(version));
    });
  }

  void write(std::string_view message, std::move_only_function<void()> sent) override {
    grpc_orders::message packed{pack(message)};
    if (sent) {
      packed.sent = [respond = respond_, sent = std::move(sent)]() mutable {
        respond.resume(std::move(sent));
      };
    }
    order([&](grpc_orders& orders) {
      has_headers_ = true;
      orders.messages.push_back(std::move(packed));
    });
  }

  void finish(grpc_status status, const http_fields& trailers) override {
    std::string whole = std::exchange(status.message, public_part(status.message));
    if (whole == status.message) whole.clear();
    end(std::move(status), headers_of(trailers), std::nullopt, std::move(whole));
  }
  void reply(std::string_view message) override { end({}, {}, pack(message)); }
  void fail(const error& reason) override { fail_with(reason, true); }
  /// `may_have_run` is about the whole method, of which the call that has failed may be only a part.
  void fail_with(const error& reason, bool may_have_run) {
    if (!reason) return finish({}, {});
    http_response response = error_response(reason);
    http_fields trailers;
    if (!may_have_run) trailers.emplace_back("troupe-may-have-run", "false");
    if (const auto pause = std::chrono::ceil<std::chrono::milliseconds>(reason.retry_after).count();
        pause > 0)
      trailers.emplace_back("grpc-retry-pushback-ms", std::to_string(pause));
    end({grpc_code_of(reason.code), http::error_text_of(response)}, std::move(trailers),
        std::nullopt, std::move(response.hidden_reason));
  }

  void resume(std::move_only_function<void()> work) override { respond_.resume(std::move(work)); }

  /// Ends the call because `grpc_unpack` has failed.
  void reject_message(const error& reason) {
    if (reason.code != errc::too_large) return finish({grpc_code::internal, reason.text}, {});
    finish({grpc_code::resource_exhausted, reason.text + " (http.body_limit_bytes)"}, {});
  }

  /// The event loop has counted only the packed bytes of a message with deflate. This resumes `work` once it has
  /// counted the inflated ones too.
  void reserve(std::uint64_t inflated_bytes, std::move_only_function<void()> work) {
    order([&](grpc_orders& orders) {
      orders.inflated = grpc_orders::reservation{
          inflated_bytes, [respond = respond_, work = std::move(work)]() mutable {
            respond.resume(std::move(work));
          }};
    });
  }

 private:
  template <class Change>
  void order(const Change& change) {
    if (channel_->order(change)) respond_.expire_at(deadline());
  }

  [[nodiscard]] std::string pack(std::string_view message) const {
    return http::grpc_pack(message,
                           channel_->call_terms().uses_gzip && message.size() >= min_gzip_bytes);
  }

  void pass_on(std::optional<http::grpc_frame> frame,
               std::move_only_function<void(std::optional<std::string>)> next) {
    if (!frame) return end_read(std::nullopt, next);
    const http::grpc_encoding encoding = frame->encoding;
    auto message = http::grpc_unpack(*std::move(frame), channel_->call_terms().max_message_bytes);
    if (!message) return reject_message(message.error());
    if (encoding != http::grpc_encoding::deflate) return end_read(*std::move(message), next);
    const std::uint64_t size = message->size();
    reserve(size,
            [self = shared_from_this(), inflated = *std::move(message),
             next = std::move(next)]() mutable { self->end_read(std::move(inflated), next); });
  }

  void end_read(std::optional<std::string> message,
                std::move_only_function<void(std::optional<std::string>)>& next) {
    is_reading_ = false;
    next(std::move(message));
  }

  void end(grpc_status status, http_fields trailers, std::optional<std::string> last_message,
           std::string hidden_reason = {}) {
    channel_->order([&](grpc_orders& orders) {
      if (last_message) orders.messages.push_back({*std::move(last_message)});
      orders.status = std::move(status);
      orders.trailers = std::move(trailers);
    });
    respond_({.content_type = {}, .hidden_reason = std::move(hidden_reason)});
  }

  const http_request request_;
  const http_responder respond_;
  const std::shared_ptr<http::grpc_channel> channel_;
  std::atomic<bool> is_reading_ = false;
  bool has_headers_ = false;  // only under the lock of the channel
};

error inflate_body(http_request& request, const http::grpc_channel::terms& terms) {
  if (terms.body_encoding == http::grpc_encoding::identity) return {};
  auto body = http::grpc_unpack({std::exchange(request.body, {}), terms.body_encoding},
                                terms.max_message_bytes);
  if (!body) return body.error();
  request.body = *std::move(body);
  return {};
}

void begin_call(const std::function<void(const grpc_call_ptr&)>& handler, http_request&& request,
                http_responder respond) {
  auto channel = http::grpc_channel::of(request);
  if (!channel) throw std::logic_error("the handler of a gRPC method has got another request");
  request.attributes.receipt.reset();
  const bool is_counted = channel->call_terms().body_encoding != http::grpc_encoding::deflate;
  const error problem = inflate_body(request, channel->call_terms());
  const auto call =
      std::make_shared<channel_call>(std::move(request), std::move(respond), std::move(channel));
  if (problem) return call->reject_message(problem);
  if (is_counted) return handler(call);
  // The responder of the call owns the route, and so the handler.
  call->reserve(call->request().body.size(), [&handler, call] { handler(call); });
}

void reply_with(const grpc_call_ptr& call, const detail::any_value& response,
                const google::protobuf::Message& message) {
  if (message.ByteSizeLong() <= max_inline_bytes) return call->reply(message.SerializeAsString());
  call->resume([call, response, &message] { call->reply(message.SerializeAsString()); });
}

void call_service_by_grpc(const detail::protobuf_service& target, const grpc_call_ptr& call) {
  const http_request& request = call->request();
  const std::unique_ptr<google::protobuf::Message> message(target.request_prototype->New());
  if (const auto problem = parse_message(request.body, *message)) return call->fail(problem);
  const auto attributes = std::make_shared<call_attributes>(request.attributes);
  http::add_idempotency_key(request, *attributes, target.attributes);
  attributes->receipt = std::make_shared<call_receipt>();
  target.client->send({.content = target.take_request(*message),
                       .deadline = call->deadline(),
                       .id = request.id,
                       .trace = request.trace,
                       .attributes = detail::merged(target.attributes, attributes)},
                      [call, receipt = attributes->receipt,
                       view = target.view_response](const detail::any_result& response) {
                        if (!receipt->version.empty())
                          dynamic_cast<channel_call&>(*call).label_response(receipt->version);
                        if (response) return reply_with(call, *response, view(*response));
                        dynamic_cast<channel_call&>(*call).fail_with(response.error(),
                                                                     response.error().may_have_run);
                      });
}

void check_against_proto(const std::string& name, const detail::protobuf_service& target) {
  const std::size_t slash = name.find('/');
  const auto* declared =
      google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name.substr(0, slash));
  if (declared == nullptr) return;
  const auto* method = declared->FindMethodByName(name.substr(slash + 1));
  const auto* request_type = target.request_prototype->GetDescriptor();
  if (method != nullptr && !method->client_streaming() && !method->server_streaming() &&
      method->input_type() == request_type && method->output_type() == target.response_type)
    return;
  throw std::invalid_argument(concat({"gRPC method ", name, ": ", declared->file()->name(),
                                      " has no such unary method from ", request_type->full_name(),
                                      " to ", target.response_type->full_name()}));
}

}  // namespace

http_route grpc_route(grpc_method method) {
  const std::string& name = method.name;
  const bool is_named = std::ranges::count(name, '/') == 1 && !name.starts_with('/') &&
                        !name.ends_with('/') && name.find('{') == std::string::npos;
  if (!is_named || !method.handler) {
    throw std::invalid_argument(concat(
        {"gRPC method '", name, "': it needs a handler and a name like package.Service/Method"}));
  }
  http::http2_factory = &http::make_nghttp2_server;
  const std::string type(method.streams_requests ? http::grpc_streamed_requests
                                                 : http::grpc_single_request);
  return {.method = "POST",
          .path = "/" + name,
          .name = name,
          .description = std::move(method.description),
          .access = method.access,
          .executor = method.executor,
          .request_body = {{type}},
          .response_body = {{"application/grpc"}},
          .max_time = method.max_time,
          .handler = std::bind_front(begin_call, std::move(method.handler)),
          .on_overload = std::move(method.on_overload),
          .awaits_services = method.awaits_services,
          .cancels_calls = true,
          .admits_readers = method.admits_readers,
          .admits_limited_tokens = method.admits_limited_tokens};
}

http_route detail::grpc_service_route(const std::string& name, const protobuf_service& target,
                                      duration max_time) {
  protobuf_service routed = target;
  if (auto client = target.client->by_routing_key()) routed.client = std::move(client);
  http_route route =
      grpc_route({.name = name,
                  .description = "Calls a service.",
                  .max_time = std::min<duration>(max_time, std::chrono::years(1)),
                  .handler = std::bind_front(call_service_by_grpc, std::move(routed)),
                  .on_overload = [client = target.client] { client->count_rejection(); },
                  .awaits_services = target.is_missing});
  check_against_proto(name, target);
  route.response_body = {{std::string(http::grpc_service_response)}};
  return route;
}

}  // namespace troupe

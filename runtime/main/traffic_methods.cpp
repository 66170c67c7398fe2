#include "runtime/main/traffic_methods.hpp"

#include <troupe/discovery.hpp>
#include <troupe/grpc.hpp>
#include <troupe/module.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/util/json_util.h>
#include <nlohmann/json.hpp>

#include "messages/traffic.pb.h"
#include "runtime/apps/detection/detection_module.hpp"

namespace troupe::app {
namespace {

constexpr const char* message_type = "application/x-protobuf";

errc code_named(const std::string& name) {
  for (int number = 1; number < static_cast<int>(errc::internal); ++number) {
    if (to_string(static_cast<errc>(number)) == name) return static_cast<errc>(number);
  }
  return errc::internal;
}

error error_in(const http_response& response) {
  wire::DiscoverResponse message;
  if (response.content_type == message_type && message.ParseFromString(response.body))
    return {code_named(message.error().code()), message.error().what(), response.retry_after};
  const nlohmann::json reason = nlohmann::json::parse(response.body).at("error");
  // `grpc_call::fail` hides that text again, and logs it.
  return {code_named(reason.at("code")),
          response.hidden_reason.empty() ? reason.value("what", "") : response.hidden_reason,
          response.retry_after};
}

std::string detect_response_of(const std::string& json) {
  wire::DetectResponse message;
  const auto status = google::protobuf::util::JsonStringToMessage(json, &message);
  if (!status.ok()) throw std::runtime_error("this is no DetectResponse: " + status.ToString());
  return message.SerializeAsString();
}

/// Finishes a call with the response of an HTTP handler.
class call_exchange final : public detail::http_exchange {
 public:
  explicit call_exchange(grpc_call_ptr call) : call_(std::move(call)) {}

  void respond(http_response response) override {
    if (has_responded_.exchange(true)) return;
    call_->resume([call = call_, response = std::move(response)] { finish(*call, response); });
  }
  void resume(std::move_only_function<void()> work) override { call_->resume(std::move(work)); }
  void expire_at(time_point /*deadline*/) override {}  // The call has its own.

 private:
  static void finish(grpc_call& call, const http_response& response) {
    for (const auto& [name, value] : response.headers) {
      if (name == "Troupe-Version") call.send_metadata({{"troupe-version", value}});
    }
    if (response.status == 403)
      return call.finish({grpc_code::permission_denied, error_in(response).text});
    if (response.status != 200) return call.fail(error_in(response));
    if (response.content_type == message_type) return call.reply(response.body);
    call.reply(detect_response_of(response.body));
  }

  const grpc_call_ptr call_;
  std::atomic<bool> has_responded_ = false;
};

void pass_on(const http_route& route, http_request request, const grpc_call_ptr& call) {
  request.path = route.path;
  if (const auto project = request.header("troupe-project"))
    request.parameters.emplace_back("project", *project);
  // The first header of a name counts.
  request.headers.insert(request.headers.begin(),
                         {{"Content-Type", message_type}, {"Accept", message_type}});
  route.handler(std::move(request), http_responder(std::make_shared<call_exchange>(call)));
}

// A client in a hurry gets what there is before its deadline. Of two values of a field the last counts, so
// `deadline_ms` of the request wins.
void discover_for(duration usual_time, const http_route& route, const grpc_call_ptr& call) {
  http_request request = call->request();
  const duration time = (call->deadline() - request.received) / 10 * 9;
  if (time < usual_time) {
    wire::DiscoverRequest shorter;
    shorter.set_deadline_ms(std::max(1.0, std::chrono::duration<double, std::milli>(time).count()));
    request.body.insert(0, shorter.SerializeAsString());
  }
  pass_on(route, std::move(request), call);
}

void detect_for(const http_route& route, const grpc_call_ptr& call) {
  wire::DetectRequest message;
  if (const error problem = parse_message(call->request().body, message))
    return call->fail(problem);
  http_request request = call->request();
  request.body = std::move(*message.mutable_input());
  if (message.explain()) request.parameters.emplace_back("explain", "true");
  if (message.eve()) request.parameters.emplace_back("format", "eve");
  pass_on(route, std::move(request), call);
}

template <class Handler>
http_route method_for(const char* name, node_module& owner, std::string_view path,
                      duration extra_time, Handler handler) {
  const std::vector<http_route> routes = owner.routes();
  const auto route = std::ranges::find(routes, path, &http_route::path);
  if (route == routes.end()) throw std::logic_error(concat({"there is no route ", path}));
  return grpc_route({.name = name,
                     .description = route->description,
                     .access = route->access,
                     .max_time = route->max_time + extra_time,
                     .handler = std::bind_front(handler, *route),
                     .on_overload = route->on_overload,
                     .admits_readers = route->admits_readers,
                     .admits_limited_tokens = route->admits_limited_tokens});
}

class traffic_methods final : public node_module {
 public:
  explicit traffic_methods(const module_context& node) : node_(node) {}

  std::vector<http_route> routes() override {
    const auto& rules = node_.parts.settings.discovery;
    return {method_for("troupe.wire.Discovery/Discover",
                       dynamic_cast<node_module&>(node_.find<discovery_handle>()), "/v1/discover",
                       rules.deadline_limit, std::bind_front(discover_for, rules.deadline)),
            method_for("troupe.wire.Detection/Detect", node_.find<detection::threats_module>(),
                       "/v1/detect", duration{0}, detect_for)};
  }

 private:
  const module_context node_;
};

}  // namespace

module_definition traffic_methods_module() {
  return define_module<traffic_methods>("traffic_methods")
      .built_in()
      .needs("discovery")
      .needs("detection");
}

}  // namespace troupe::app

// The server of tests/engines/grpc: interop_server [CERTIFICATE KEY]. It prints its port, and stops at the end of its input.

#include <troupe/grpc_pipeline.hpp>
#include <troupe/grpc_services.hpp>
#include <troupe/node.hpp>

#include <atomic>
#include <iostream>
#include <mutex>

#include "tests/runtime/grpc_services/testing.pb.h"

namespace {

using namespace grpc::testing;  // NOLINT(google-build-using-namespace): the messages
using namespace std::chrono_literals;
using troupe::grpc_call_ptr;

template <class Message>
Message parsed(const std::string& bytes) {
  Message message;
  if (const auto problem = troupe::parse_message(bytes, message))
    throw std::runtime_error(problem.text);
  return message;
}

template <class Response>
Response of_size(std::int32_t bytes) {
  Response response;
  response.mutable_payload()->mutable_body()->resize(static_cast<std::size_t>(bytes));
  return response;
}

std::vector<StreamingOutputCallResponse> responses_to(const StreamingOutputCallRequest& request) {
  std::vector<StreamingOutputCallResponse> out;
  for (const ResponseParameters& wanted : request.response_parameters())
    out.push_back(of_size<StreamingOutputCallResponse>(wanted.size()));
  return out;
}

troupe::http_fields echo_of(const grpc_call_ptr& call, const char* name) {
  const auto value = call->request().header(name);
  return value ? troupe::http_fields{{name, std::string(*value)}} : troupe::http_fields{};
}

std::string report_of(const Load& load) {
  LoadReport report;
  report.set_cpu(load.cpu());
  report.set_memory(load.memory());
  *report.mutable_costs() = load.costs();
  *report.mutable_uses() = load.uses();
  return report.SerializeAsString();
}

/// Sends the latest load to all who have asked for it.
class load_feed {
 public:
  void add(const grpc_call_ptr& call) {
    const std::lock_guard hold(lock_);
    calls_.emplace_back(call)->write(report_, {});
  }
  void publish(const Load& load) {
    const std::lock_guard hold(lock_);
    report_ = report_of(load);
    for (const grpc_call_ptr& call : calls_) call->write(report_, {});
  }

 private:
  std::mutex lock_;
  std::string report_;
  std::vector<grpc_call_ptr> calls_;
};

load_feed& loads() {
  static load_feed feed;
  return feed;
}

template <class Request>
void finish(const grpc_call_ptr& call, const Request& request) {
  troupe::http_fields trailers = echo_of(call, "x-grpc-test-echo-trailing-bin");
  if (request.has_load())
    trailers.emplace_back("endpoint-load-metrics-bin", report_of(request.load()));
  const EchoStatus& status = request.response_status();
  call->finish({static_cast<troupe::grpc_code>(status.code()), status.message()}, trailers);
}

void unary(const grpc_call_ptr& call) {
  const auto request = parsed<SimpleRequest>(call->request().body);
  call->send_metadata(echo_of(call, "x-grpc-test-echo-initial"));
  auto response = of_size<SimpleResponse>(request.response_size());
  response.set_server_id("troupe");
  if (request.response_status().code() == 0) call->write(response.SerializeAsString(), {});
  finish(call, request);
}

void count_bytes(const grpc_call_ptr& call, std::size_t sum) {
  call->read([call, sum](const std::optional<std::string>& message) {
    if (message)
      return count_bytes(call,
                         sum + parsed<StreamingInputCallRequest>(*message).payload().body().size());
    StreamingInputCallResponse response;
    response.set_aggregated_payload_size(static_cast<std::int32_t>(sum));
    call->reply(response.SerializeAsString());
  });
}

void ping_pong(const grpc_call_ptr& call) {
  call->read([call](const std::optional<std::string>& message) {
    const auto request = parsed<StreamingOutputCallRequest>(message.value_or(""));
    if (!message || request.response_status().code() != 0) return finish(call, request);
    if (request.has_load()) loads().publish(request.load());
    for (const auto& response : responses_to(request))
      call->write(response.SerializeAsString(), {});
    ping_pong(call);
  });
}

troupe::result<Number> doubled(const Number& number) {
  if (number.value() < 0) return troupe::error{troupe::errc::bad_input, "it is below 0"};
  Number out = number;
  out.set_value(2 * number.value());
  return out;
}

void add_to(Number& sum, const Number& number) { sum.set_value(sum.value() + number.value()); }

void add_methods(troupe::node& node) {
  static std::atomic<std::int64_t> total = 0;
  const std::string test = "grpc.testing.TestService/";
  const auto empty = node.add_function("empty", [](const Empty& request) { return request; });
  const auto sizes = node.add_function(
      "sizes", [](const StreamingOutputCallRequest& request) { return responses_to(request); });
  const auto twice = troupe::stage(
      "twice", node.add_function("twice", [](const Number& number) { return doubled(number); },
                                 {.workers = 4}));
  const auto sum = node.add_function("sum", [](const Empty&) {
    Number out;
    out.set_value(total);
    return out;
  });
  const auto add =
      troupe::sink_function<Number>([](const Number& number) { total += number.value(); });
  for (troupe::http_route route :
       {troupe::grpc_route(test + "EmptyCall", empty, 10s),
        troupe::grpc_route(node, test + "StreamingOutputCall",
                           troupe::stage("sizes", sizes).flatten()),
        troupe::grpc_route({.name = test + "UnaryCall", .handler = unary}),
        troupe::grpc_route({.name = test + "StreamingInputCall",
                            .streams_requests = true,
                            .handler = [](const grpc_call_ptr& call) { count_bytes(call, 0); }}),
        troupe::grpc_route({.name = test + "FullDuplexCall",
                            .streams_requests = true,
                            .handler =
                                [](const grpc_call_ptr& call) {
                                  call->send_metadata(echo_of(call, "x-grpc-test-echo-initial"));
                                  ping_pong(call);
                                }}),
        troupe::grpc_route({.name = "xds.service.orca.v3.OpenRcaService/StreamCoreMetrics",
                            .executor = troupe::http_executor::status,
                            .handler = [](const grpc_call_ptr& call) { loads().add(call); }}),
        troupe::grpc_route(node, "grpc.testing.Numbers/Double", twice),
        troupe::grpc_route(node, "grpc.testing.Numbers/Add", twice, add),
        troupe::grpc_route(node, "grpc.testing.Numbers/Total", twice,
                           troupe::fold_into<Number>(add_to)),
        troupe::grpc_route("grpc.testing.Numbers/Sum", sum, 10s)}) {
    route.access = troupe::http_access::local;
    node.add_route(std::move(route));
  }
}

}  // namespace

int main(int count, char** arguments) {
  const std::vector<std::string> files(arguments + 1, arguments + count);
  troupe::options settings;
  settings.http.enabled = true;
  settings.http.port = 0;
  if (files.size() == 2) {
    settings.http.certificate_file = files[0];
    settings.http.key_file = files[1];
  }
  troupe::node node(settings, {troupe::grpc_module()});
  add_methods(node);
  std::cout << "port " << node.http_port() << '\n' << std::flush;
  std::cin.get();
}

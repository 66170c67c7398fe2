// troupe-grpc-echo CONFIG: offers echo.proto, prints its port, and stops at the end of its input.

#include <troupe/grpc.hpp>
#include <troupe/load_options.hpp>
#include <troupe/node.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <iostream>
#include <limits>

namespace {

using google::protobuf::StringValue;

struct echo {
  StringValue operator()(const StringValue& request) const { return request; }
};

void chat(const troupe::grpc_call_ptr& call) {
  call->read([call](const std::optional<std::string>& message) {
    if (!message) return call->finish();
    call->write(*message, [call] { chat(call); });
  });
}

}  // namespace

int main(int count, char** arguments) try {
  using namespace std::chrono_literals;
  if (count != 2) throw std::invalid_argument("usage: troupe-grpc-echo CONFIG");
  troupe::node node(troupe::load_options(arguments[1]));
  const auto echoes = node.add<echo>("echo", {.workers = 2});
  node.add_route(troupe::grpc_route("bench.Echo/Call", echoes, 10s));
  node.add_route(
      troupe::grpc_route({.name = "bench.Echo/Chat", .streams_requests = true, .handler = chat}));
  std::cout << node.http_port() << '\n' << std::flush;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return 0;
} catch (const std::exception& thrown) {
  std::cerr << thrown.what() << '\n';
  return 1;
}

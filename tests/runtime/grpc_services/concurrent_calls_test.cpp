#include <troupe/grpc.hpp>
#include <troupe/grpc_client.hpp>
#include <troupe/node.hpp>

#include <gtest/gtest.h>

#include <thread>

#include "tests/runtime/grpc_services/testing.pb.h"

namespace troupe::test {
namespace {

TEST(concurrent_grpc_calls, each_get_their_own_response_over_a_real_socket) {
  using grpc::testing::Number;
  constexpr std::chrono::minutes max_time(1);
  options settings;
  settings.log.level = "off";
  settings.http.enabled = true;
  settings.http.port = 0;
  node host(settings);
  const auto echo =
      host.add_function("echo", [](const Number& request) { return request; }, {.workers = 2});
  http_route route = grpc_route("test.Numbers/Echo", echo, max_time);
  route.access = http_access::local;
  host.add_route(route);
  const auto client = add_grpc_client<Number, Number>(
      host, "client", "test.Numbers/Echo",
      {.server = {.url = "http://127.0.0.1:" + std::to_string(host.http_port())}});
  const auto call_from = [&](int first) {
    Number request;
    for (int value = first; value < first + 50; ++value) {
      request.set_value(value);
      const result<Number> response = client.call(request, max_time);
      ASSERT_TRUE(response) << response.error().text;
      EXPECT_EQ(response->value(), value);
    }
  };
  const std::array callers{std::jthread(call_from, 100), std::jthread(call_from, 200),
                           std::jthread(call_from, 300)};
}

}  // namespace
}  // namespace troupe::test

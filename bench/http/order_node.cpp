// troupe-order-echo CONFIG: offers one service over HTTP and gRPC, without a token. It prints its
// port at the start and for each line of its input, and stops at the end of that.

#include <troupe/grpc.hpp>
#include <troupe/load_options.hpp>
#include <troupe/node.hpp>

#include <iostream>
#include <string>

#include "bench/order.pb.h"

namespace {

struct order_echo {
  json_bench::Order operator()(const json_bench::Order& order) const { return order; }
};

}  // namespace

// door_instructions.py lets callgrind begin a new count at each call of this function.
extern "C" [[gnu::noinline]] void print_port(int port) { std::cout << port << '\n' << std::flush; }

int main(int count, char** arguments) try {
  using namespace std::chrono_literals;
  if (count != 2) throw std::invalid_argument("usage: troupe-order-echo CONFIG");
  troupe::node node(troupe::load_options(arguments[1]));
  const auto orders = node.add<order_echo>("orders");
  for (troupe::http_route route : {troupe::service_route("orders", orders, 10s),
                                   troupe::grpc_route("bench.Orders/Echo", orders, 10s)}) {
    route.access = troupe::http_access::local;
    node.add_route(std::move(route));
  }
  print_port(node.http_port());
  for (std::string line; std::getline(std::cin, line);) print_port(node.http_port());
  return 0;
} catch (const std::exception& thrown) {
  std::cerr << thrown.what() << '\n';
  return 1;
}

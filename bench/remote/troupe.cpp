// The server and the client of README.md as two nodes of a cluster. Only the server runs the services.

#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <cstdlib>

#include "bench/remote/commands.hpp"

namespace troupe::bench::remote {
namespace {

using request = google::protobuf::BytesValue;
using response = google::protobuf::Int64Value;

struct counter {
  response count;
  int last_round = 0;

  response operator()(const request& message) {
    server_tally().add(message.value().size(), last_round);
    count.set_value(count.value() + 1);
    return count;
  }
  [[nodiscard]] response save() const { return count; }
  void restore(const response& saved) { count = saved; }
};

/// An entity usually has several kinds of messages, so each travels with the name of its type.
struct entity : counter {
  using requests = one_of<google::protobuf::StringValue, google::protobuf::BoolValue, request,
                          google::protobuf::Int32Value, google::protobuf::DoubleValue>;

  response operator()(const request& message) { return counter::operator()(message); }
  void operator()(const google::protobuf::StringValue& /*unused*/) {}
  void operator()(const google::protobuf::BoolValue& /*unused*/) {}
  void operator()(const google::protobuf::Int32Value& /*unused*/) {}
  void operator()(const google::protobuf::DoubleValue& /*unused*/) {}
};

struct receiver_list {
  template <class Use>
  void visit(std::size_t receiver, const Use& use) const {
    receiver < first_key ? use(services[receiver]) : use(entities[receiver - first_key]);
  }

  std::vector<service<request, response>> services;
  std::vector<actor_ref<entity>> entities = {};
};

request request_of(std::string payload) {
  request message;
  message.set_value(std::move(payload));
  return message;
}

options options_of(const process_plan& plan) {
  const auto address = [](std::uint16_t port) { return "127.0.0.1:" + std::to_string(port); };
  options settings;
  settings.log.level = "error";
  settings.node.name = plan.is_server ? "server" : "client";
  settings.node.scheduler_threads = 1;
  settings.cluster.listen = address(plan.listen_port);
  settings.cluster.advertise = address(plan.advertised_port);
  if (!plan.is_server) settings.cluster.join = address(plan.server_port);
  // With seconds between heartbeats, a busy machine suspects no node. The server's first start takes seven of them.
  const bool is_clock_slow = secure_getenv("SLOW_CLOCK") != nullptr;
  settings.cluster.heartbeat_interval = std::chrono::milliseconds(is_clock_slow ? 20 : 1000);
  if (plan.certificates.empty()) return settings;
  settings.cluster.certificate_file = plan.certificates / "node.pem";
  settings.cluster.key_file = plan.certificates / "node.key";
  settings.cluster.ca_file = plan.certificates / "ca.pem";
  return settings;
}

void call_next(const receiver_list& receivers, caller& loop) {
  if (!loop.begin_call()) return;
  receivers.visit(loop.receiver, [&](const auto& receiver) {
    receiver.call(request_of(loop.messages.payload()), call_timeout,
                  [&receivers, &loop](const result<response>& count) {
                    if (!count) fail(count.error().text);
                    loop.end_call(count->value());
                    call_next(receivers, loop);
                  });
  });
}

[[noreturn]] void run_server(cluster_node& host) {
  host.add<counter>("small");
  host.add<counter>("large");
  host.add_keyed<entity>("keys");
  execute_commands();
}

[[noreturn]] void run_client(const cluster_node& host) {
  receiver_list receivers{
      {host.service<request, response>("small"), host.service<request, response>("large")}};
  const auto keys = host.keys_of<entity>("keys");
  for (std::size_t key = 0; key < key_count; ++key)
    receivers.entities.push_back(keys.for_key(std::to_string(key)));
  // This call waits until the node has joined.
  if (const auto count = receivers.entities.front().call(request(), call_timeout); !count)
    fail(count.error().text);
  const auto send = [&](std::size_t index, std::string payload) {
    receivers.visit(index, [&](const auto& receiver) {
      if (const error problem = receiver.send(request_of(std::move(payload)))) fail(problem.text);
    });
  };
  execute_commands({[&](caller& loop) { call_next(receivers, loop); }, send});
}

}  // namespace
}  // namespace troupe::bench::remote

int main(int argc, char** argv) try {
  namespace remote = troupe::bench::remote;
  const remote::process_plan plan = remote::parse_plan(argc, argv);
  troupe::cluster_node host(remote::options_of(plan));
  if (plan.is_server) remote::run_server(host);
  remote::run_client(host);
} catch (const std::exception& problem) {
  troupe::bench::remote::fail(problem.what());
}

// The server and the client of README.md with plain CAF over BASP.

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/openssl/all.hpp>

#include "bench/remote/commands.hpp"

namespace troupe::bench::remote {
namespace {

using receiver_list = std::vector<caf::actor>;

constexpr const char* loopback = "127.0.0.1";

struct counter_state {
  std::int64_t count = 0;
  int last_round = 0;
};

caf::behavior counter(caf::stateful_actor<counter_state>* self) {
  return {[self](const std::string& payload) {
    server_tally().add(payload.size(), self->state.last_round);
    return ++self->state.count;
  }};
}

void configure(caf::actor_system_config& config, const process_plan& plan) {
  config.load<caf::io::middleman>();
  config.set("scheduler.max-threads", 1);
  config.set("scheduler.policy", caf::atom("sharing"));  // Work stealing polls, and then sleeps.
  config.set("middleman.workers", 0);  // The thread of the sockets decodes, which saves a hop.
  if (plan.certificates.empty()) return;
  config.openssl_certificate = plan.certificates / "node.pem";
  config.openssl_key = plan.certificates / "node.key";
  config.openssl_cafile = plan.certificates / "ca.pem";
  config.load<caf::openssl::manager>();
}

void call_next(caf::event_based_actor* self, const receiver_list& receivers, caller& loop) {
  if (!loop.begin_call()) return;
  self->request(receivers[loop.receiver], call_timeout, loop.messages.payload())
      .then(
          [self, &receivers, &loop](std::int64_t count) {
            loop.end_call(count);
            call_next(self, receivers, loop);
          },
          [self](const caf::error& problem) { fail(self->system().render(problem)); });
}

[[noreturn]] void run_server(caf::actor_system& system, const process_plan& plan) {
  receiver_list receivers(first_key + key_count);
  for (caf::actor& receiver : receivers) receiver = system.spawn(counter);
  const caf::actor directory = system.spawn(
      [&receivers] { return caf::behavior{[&receivers](caf::get_atom) { return receivers; }}; });
  const auto port = plan.certificates.empty()
                        ? caf::io::publish(directory, plan.listen_port, loopback, true)
                        : caf::openssl::publish(directory, plan.listen_port, loopback, true);
  if (!port) fail(system.render(port.error()));
  execute_commands();
}

[[noreturn]] void run_client(caf::actor_system& system, const process_plan& plan) {
  const auto directory = plan.certificates.empty()
                             ? caf::io::remote_actor(system, loopback, plan.server_port)
                             : caf::openssl::remote_actor(system, loopback, plan.server_port);
  if (!directory) fail(system.render(directory.error()));
  receiver_list receivers;
  const caf::scoped_actor self(system);
  self->request(*directory, std::chrono::minutes(1), caf::get_atom::value)
      .receive([&](const receiver_list& handles) { receivers = handles; },
               [&](const caf::error& problem) { fail(system.render(problem)); });
  const auto start_caller = [&](caller& loop) {
    system.spawn(
        [&receivers, &loop](caf::event_based_actor* actor) { call_next(actor, receivers, loop); });
  };
  const auto send = [&](std::size_t receiver, std::string payload) {
    caf::anon_send(receivers[receiver], std::move(payload));
  };
  execute_commands({start_caller, send});
}

}  // namespace
}  // namespace troupe::bench::remote

int main(int argc, char** argv) try {
  namespace remote = troupe::bench::remote;
  const remote::process_plan plan = remote::parse_plan(argc, argv);
  caf::actor_system_config config;
  remote::configure(config, plan);
  caf::actor_system system(config);
  if (plan.is_server) remote::run_server(system, plan);
  remote::run_client(system, plan);
} catch (const std::exception& problem) {
  troupe::bench::remote::fail(problem.what());
}

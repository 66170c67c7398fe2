// The workloads of README.md as services of Troupe, with their default protections.

#include <troupe/actors.hpp>
#include <troupe/future.hpp>

#include "bench/peers/services.hpp"

namespace troupe::bench::peers::services {

struct crashing_server {
  int requests = 0;

  std::int64_t operator()(const std::int64_t& number) {
    if (++requests == crash_period) throw std::runtime_error("planned crash");
    return number + 1;
  }
};

/// One call of it is one round. It is a worker, so that responses go to an actor as in the other systems.
struct client {
  number_service target;

  task<bool> operator()(client_progress* const& progress) {
    while (progress->begin_request()) {
      result<std::int64_t> response =
          co_await target.call(progress->number).within(request_timeout);
      while (!response) {
        if (!progress->may_retry()) co_return response.error();
        response = co_await target.call(progress->number).within(request_timeout);
      }
      progress->end_request(*response);
    }
    co_return true;
  }
};

struct keyed_client {
  keyed_service<counter> counters;

  task<bool> operator()(client_progress* const& progress) {
    while (progress->begin_request()) {
      const actor_ref<counter> target = counters.for_key(progress->key());
      const result<std::int64_t> response =
          co_await target.call(progress->number).within(request_timeout);
      if (!response) co_return response.error();
      progress->end_request(*response);
    }
    co_return true;
  }
};

template <class MakeClient>
[[noreturn]] void measure(node& host, const run_plan& plan, const MakeClient& make_client) {
  std::vector<service<client_progress*, bool>> clients;
  for (int i = 0; i < client_count; ++i) {
    const std::string name = "client" + std::to_string(i);
    clients.push_back(add_copy(host, name, make_client(name)));
  }
  run_rounds(plan, [&](std::vector<client_progress>& progress) {
    std::vector<std::future<result<bool>>> calls(clients.size());
    for (std::size_t i = 0; i < clients.size(); ++i) {
      calls[i] = call_async(clients[i], &progress[i], std::chrono::minutes(1));
    }
    for (std::future<result<bool>>& call : calls) {
      if (const result<bool> outcome = call.get(); !outcome) fail(outcome.error().text);
    }
  });
}

[[noreturn]] void run(const run_plan& plan) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = plan.threads;
  node host(settings);
  if (plan.kind == workload::keys) {
    keyed_client caller{host.add_keyed<counter>("counters")};
    measure(host, plan, [&](const std::string&) { return caller; });
  }
  if (plan.kind == workload::fan_out || plan.kind == workload::chain) {
    const auto add_target = plan.kind == workload::fan_out ? add_fan : add_chain;
    measure(host, plan, [&](const std::string& name) { return client{add_target(host, name)}; });
  }
  const service_restarts restarts{.max_restarts = 1'000'000, .period = std::chrono::seconds(1)};
  const number_service target =
      plan.kind == workload::crash
          ? host.add<crashing_server>("server", {.idempotent = true, .restarts = restarts})
          : host.add<server>("server");
  measure(host, plan, [&](const std::string&) { return client{target}; });
}

}  // namespace troupe::bench::peers::services

int main(int argc, char** argv) {
  namespace peers = troupe::bench::peers;
  try {
    peers::services::run(peers::parse_plan(argc, argv));
  } catch (const std::exception& error) {
    peers::fail(error.what());
  }
}

// call-workloads WORKLOAD COUNT: each of eight callers makes COUNT calls, with default options and one scheduler thread.
// Callgrind counts from the end of a warm-up. See instructions.py.

#include <troupe/future.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/store.hpp>
#include <troupe/tracing.hpp>

#include <valgrind/callgrind.h>

#include <latch>
#include <list>
#include <span>

#include "bench/peers/services.hpp"

namespace troupe::bench::peers::services {
namespace {

using count_service = service<int, bool>;

struct awaiting_caller {
  number_service target;

  task<bool> operator()(const int& count) const {
    for (int number = 0; number < count; ++number) {
      const result<std::int64_t> response = co_await target.call(number).within(request_timeout);
      if (!response) fail(response.error().text);
    }
    co_return true;
  }
};

struct callback_caller {
  number_service target;
  int calls_left;
  std::latch* running;

  void send() {
    if (calls_left-- == 0) return running->count_down();
    target.call(1, request_timeout, [this](const result<std::int64_t>& response) {
      if (!response) fail(response.error().text);
      send();
    });
  }
};

void call_with_callbacks(const number_service& target, int count) {
  std::latch running(client_count);
  std::vector<callback_caller> callers(client_count, {target, count, &running});
  for (callback_caller& caller : callers) caller.send();
  running.wait();
}

void await_calls(const std::vector<count_service>& callers, int count) {
  std::list<std::future<result<bool>>> calls;
  for (const count_service& caller : callers)
    calls.push_back(call_async(caller, count, std::chrono::minutes(1)));
  for (std::future<result<bool>>& call : calls) {
    if (const result<bool> outcome = call.get(); !outcome) fail(outcome.error().text);
  }
}

std::function<void(int)> prepare(node& host, std::string_view name) {
  number_service target = host.add<server>("server");
  const std::stop_source cancellation;
  if (name == "cancellable") target = target.with_attributes({.cancel = cancellation.get_token()});
  if (name == "traced_canary") {
    host.add_version<server>("server", "2.0");
    auto& rollouts = host.find_module<rollouts_handle>();
    if (const error problem = rollouts.start("server", {"2.0"}, {.steps = {{10}}, .holds = true}))
      fail(problem.text);
  }
  if (name == "call" || name == "cancellable" || name == "traced_canary")
    return [target, cancellation](int count) { call_with_callbacks(target, count); };
  if (name != "await" && name != "chain" && name != "fan_out") fail("there is no such workload");
  std::vector<count_service> callers;
  for (int index = 0; index < client_count; ++index) {
    const std::string caller = "caller" + std::to_string(index);
    if (name != "await") target = (name == "chain" ? add_chain : add_fan)(host, caller);
    callers.push_back(add_copy(host, caller, awaiting_caller{target}));
  }
  return [callers](int count) { await_calls(callers, count); };
}

[[noreturn]] void run(std::string_view name, int count) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = 1;
  settings.store.file = "store.sqlite";
  std::vector<module_definition> modules;
  if (name == "traced_canary") modules = {tracing_module(), rollouts_module(), store_module()};
  node host(settings, modules);
  const std::function<void(int)> make_calls = prepare(host, name);
  CALLGRIND_START_INSTRUMENTATION;
  make_calls(count / 2);
  CALLGRIND_ZERO_STATS;
  make_calls(count);
  std::_Exit(0);
}

}  // namespace
}  // namespace troupe::bench::peers::services

int main(int argc, char** argv) try {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (argc != 3) troupe::bench::peers::fail("arguments: WORKLOAD COUNT");
  troupe::bench::peers::services::run(arguments[1], std::stoi(arguments[2]));
} catch (const std::exception& problem) {
  troupe::bench::peers::fail(problem.what());
}

#include "chaos/kit/live_node.hpp"

#include <troupe/node.hpp>

#include <csignal>

#include "chaos/engine/runner/node_options.hpp"
#include "chaos/kit/live_run.hpp"

namespace troupe::chaos {
namespace {

options options_of_live_node(const workload_ptr& played, std::span<const char* const> arguments) {
  scenario keys = default_scenario(played);
  add_overrides(keys, {arguments.begin() + 4, arguments.end()});
  options settings = live_node_options(keys);
  settings.log.file = arguments[3];
  settings.http.enabled = true;
  return settings;
}

}  // namespace

int serve_live_node(std::span<const char* const> arguments, const workload_list& workloads) {
  sigset_t stop_signal;
  sigemptyset(&stop_signal);
  sigaddset(&stop_signal, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop_signal, nullptr);

  const workload_ptr played = find_workload(workloads, arguments[2]);
  troupe::node running(options_of_live_node(played, arguments), played->modules);

  constexpr timespec period{.tv_sec = 0, .tv_nsec = 200'000'000};
  while (sigtimedwait(&stop_signal, nullptr, &period) != SIGTERM) {
    if (!running.live()) throw std::runtime_error("the node has given up; its log says why");
  }
  running.stop();
  return 0;
}

}  // namespace troupe::chaos

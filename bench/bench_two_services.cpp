// Claim: two independent services on two threads answer 1.8 times as many calls as one of them alone.
//
// Each service has eight callers that send their next call from the callback. Both cases take turns in one node.

#include <troupe/node.hpp>

#include <algorithm>
#include <cstdio>
#include <latch>
#include <span>
#include <vector>

namespace troupe::bench::two_services {
namespace {

constexpr int callers_of_service = 8;
constexpr int calls_of_caller = 50'000;

struct alignas(64) looping_caller {
  service<int, int> target;
  std::latch* running;
  int calls_left = calls_of_caller;

  void send() {
    if (calls_left-- == 0) return running->count_down();
    target.call(1, std::chrono::seconds(10), [this](const result<int>& response) {
      if (!response) std::abort();
      send();
    });
  }
};

double calls_per_second(std::span<const service<int, int>> targets) {
  std::latch running(std::ssize(targets) * callers_of_service);
  std::vector<looping_caller> callers;
  for (const auto& target : targets)
    callers.insert(callers.end(), callers_of_service, {target, &running});
  const time_point start = std::chrono::steady_clock::now();
  for (looping_caller& caller : callers) caller.send();
  running.wait();
  const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
  return static_cast<double>(callers.size()) * calls_of_caller / elapsed.count();
}

void compare() {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = 2;
  node host(settings);
  const auto echo = [](const int& value) { return value; };
  const std::vector targets{host.add_function("a", echo), host.add_function("b", echo)};
  std::vector<double> ratios(15);
  for (double& ratio : ratios) {
    const double alone = calls_per_second(std::span(targets).first(1));
    ratio = calls_per_second(targets) / alone;
    std::printf("one service %9.0f/s, two %9.0f/s\n", alone, alone * ratio);
  }
  std::ranges::sort(ratios);
  std::printf("median ratio %.2f (budget 1.8)\n", ratios[ratios.size() / 2]);
}

}  // namespace
}  // namespace troupe::bench::two_services

int main() try { troupe::bench::two_services::compare(); } catch (const std::exception& problem) {
  std::fprintf(stderr, "%s\n", problem.what());
  return 1;
}

// call-scaling keys|service|idle THREADS MICROSECONDS CALLS: prints calls a second, handlers at once, and busy processors.
// Four callers for each thread await one call after the other. `idle` measures the five seconds after calls to keys.
// With SLOW_CLOCK the handlers sleep, so that each thread stands for a core. See scaling.py.

#include <troupe/actors.hpp>
#include <troupe/future.hpp>
#include <troupe/node.hpp>

#include <cstdlib>
#include <ctime>
#include <iostream>
#include <thread>

namespace troupe::bench::scaling {
namespace {

using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;

struct work_order {
  duration time;
  int slowdown = 0;
};

struct busy_worker {
  int operator()(const work_order& order) const {
    const time_point end = steady::now() + order.time;
    std::this_thread::sleep_for(order.time * order.slowdown);
    while (steady::now() < end) {
    }
    return 1;
  }
};

struct awaiting_caller {
  std::vector<service<work_order, int>> targets;
  work_order order;

  task<bool> operator()(const std::size_t& count) const {
    for (std::size_t number = 0; number < count; ++number) {
      const result<int> response = co_await targets[number % targets.size()].call(order);
      if (!response) co_return response.error();
    }
    co_return true;
  }
};

void run_callers(const std::vector<service<std::size_t, bool>>& callers, std::size_t count) {
  std::vector<std::future<result<bool>>> calls;
  calls.reserve(callers.size());
  for (const auto& caller : callers) calls.push_back(call_async(caller, count, 1min));
  for (std::future<result<bool>>& call : calls) {
    if (const result<bool> outcome = call.get(); !outcome)
      throw std::runtime_error(outcome.error().text);
  }
}

void measure(const std::string& kind, std::uint32_t threads, work_order order, std::size_t calls) {
  options settings;
  settings.log.level = "warn";
  settings.node.scheduler_threads = threads;
  node host(settings);
  const auto keys = host.add_keyed<busy_worker>("keys");
  const service<work_order, int> pool = host.add<busy_worker>("pool", {.workers = threads});
  std::vector<service<std::size_t, bool>> callers;
  for (std::uint32_t index = 0; index < 4 * threads; ++index) {
    awaiting_caller caller{std::vector(8, pool), order};
    if (kind != "service")
      std::ranges::generate(caller.targets, [&] { return keys.new_key().as_service(); });
    callers.push_back(host.add_function("caller-" + std::to_string(index), caller));
  }
  run_callers(callers, 16);
  const std::size_t count = calls / callers.size();
  const time_point start = steady::now();
  const std::clock_t processor_start = std::clock();
  kind == "idle" ? std::this_thread::sleep_for(5s) : run_callers(callers, count);
  const double seconds = std::chrono::duration<double>(steady::now() - start).count();
  const double rate = static_cast<double>(count * callers.size()) / seconds;
  // A handler that has lost its processor counts only with its nominal time.
  std::cout << rate << ' ' << rate * (order.time / 1.0s) << ' '
            << static_cast<double>(std::clock() - processor_start) / CLOCKS_PER_SEC / seconds
            << '\n'
            << std::flush;
  std::_Exit(0);  // Under the slow clock, a stop would take long.
}

}  // namespace
}  // namespace troupe::bench::scaling

int main(int argc, char** argv) try {
  const std::vector<std::string> words(argv, std::next(argv, argc));
  if (argc != 5 || std::stoi(words[2]) < 1)
    throw std::invalid_argument("arguments: keys|service|idle THREADS MICROSECONDS CALLS");
  const char* const slowdown = secure_getenv("SLOW_CLOCK");
  troupe::bench::scaling::measure(words[1], static_cast<std::uint32_t>(std::stoi(words[2])),
                                  {std::chrono::microseconds(std::stoi(words[3])),
                                   slowdown == nullptr ? 0 : std::stoi(slowdown)},
                                  std::stoul(words[4]));
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}

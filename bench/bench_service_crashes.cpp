// Claim: every request to a service gets exactly one response, although one of a hundred crashes its
// worker, a hundred are poisonous, and the node stops at a random moment. 20 runs of 1,000,000
// requests each.

#include <troupe/node.hpp>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <random>
#include <stdexcept>
#include <thread>
#include <vector>

namespace {

using namespace std::chrono_literals;

constexpr std::uint32_t requests = 1'000'000;
constexpr std::uint32_t poisonous_every = requests / 100;

struct outcome {
  std::uint32_t answered_once = 0;
  std::uint32_t succeeded = 0;
  std::uint32_t sent_before_stop = 0;
};

outcome run(std::uint64_t seed) {
  std::mt19937_64 random(seed);
  const auto stop_after = std::uniform_int_distribution<std::uint32_t>(1, requests)(random);
  std::vector<std::atomic<std::uint8_t>> responses(requests);
  std::atomic<std::uint32_t> succeeded = 0;
  std::atomic<std::uint32_t> open = 0;
  {
    troupe::options settings;
    settings.log.level = "off";
    troupe::node running(settings);
    const auto service = running.add_function(
        "fragile",
        [](const std::uint32_t& number, troupe::call_context& context) {
          const bool crashes = context.random().chance(0.01);
          if (crashes || number % poisonous_every == 0) throw std::runtime_error("crash");
          return number;
        },
        {.workers = 4, .idempotent = true, .restarts = {.max_restarts = 1'000'000}});
    std::thread stopper;
    for (std::uint32_t i = 0; i < requests; ++i) {
      while (open > 1000) std::this_thread::yield();
      ++open;
      service.call(i, 30s, [&, i](const troupe::result<std::uint32_t>& response) {
        ++responses[i];
        if (response) ++succeeded;
        --open;
      });
      if (i + 1 == stop_after) stopper = std::thread([&] { running.stop(); });
    }
    stopper.join();
  }
  const auto once = std::ranges::count_if(responses, [](const auto& count) { return count == 1; });
  return {static_cast<std::uint32_t>(once), succeeded, stop_after};
}

}  // namespace

int main() {
  int complete = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto [once, succeeded, before_stop] = run(seed);
    std::printf("seed %2lu: stopped after %7u requests; %7u of %u have one response, %7u a value\n",
                seed, before_stop, once, requests, succeeded);
    if (once == requests) ++complete;
  }
  std::printf("%d of 20 runs: every request has exactly one response\n", complete);
  return complete == 20 ? 0 : 1;
}

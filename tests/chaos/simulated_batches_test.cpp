#include <troupe/simulation.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

simulation_report play_batches(const std::string& fault, const std::string& settings) {
  simulation world({.seed = 5});
  std::size_t largest = 0;
  const auto handle = [&](const request_batch<int>& values, call_context& context) {
    largest = std::max(largest, values.size());
    context.simulated_cost(10ms);
    if (std::ranges::count(values, 0) > 0) throw std::runtime_error("zero");
    return std::vector<int>(values.begin(), values.end());
  };
  const auto echo =
      world.node("a").add_function("echo", handle, {.workers = 2, .batch = {.max_size = 8}});
  world.inject(fault, settings);
  world.load(echo, {.rate = 500,
                    .request = [](rng& random) { return random.between(0, 200); },
                    .on_response =
                        [&](const int& value, const result<int>& response) {
                          if (response && *response != value) world.violate("a result is its own");
                        }});
  world.require("batches fill", [&] { return largest == 8; });
  return world.run(3s);
}

TEST(simulated_batches, give_every_request_its_own_result_once_under_each_fault) {
  for (const auto& [fault, settings] : std::initializer_list<std::pair<std::string, std::string>>{
           {"crash", "how: kill, every: 50ms, target: '*/workers/*'"},
           {"hang", "every: 1s, lasts: 300ms, target: '*/workers/*'"},
           {"loss", "share: 2%"},
           {"duplication", "share: 5%"},
           {"reordering", ""},
           {"latency", "share: 20%"},
           {"pause", "every: 2s, lasts: 500ms"},
           {"node_crash", "every: 2s, down: 500ms"},
           {"clock_jump", "every: 1s"}}) {
    const auto report = play_batches(fault, settings);
    EXPECT_TRUE(report.passed()) << fault << '\n' << report;
  }
}

}  // namespace
}  // namespace troupe::test

// Measures the costs of the real stages and writes them to standard output in the format of the
// simulator's cost table:
//
//   bench_stage_costs > costs.txt; troupe-chaos simulate ... --costs costs.txt
//
// Every stage runs alone, on DNS-like traffic, as often as the time for each row allows.

#include <algorithm>
#include <cstdio>
#include <vector>

#include "bench/support/samples.hpp"
#include "bench/support/traffic.hpp"
#include "chaos/discovery/world/discovery_core.hpp"

namespace troupe::bench {
namespace {

constexpr auto time_per_row = std::chrono::milliseconds(250);
constexpr std::size_t min_runs = 20;

void measure(const worker::stage_table& stages, quality_mode mode, std::size_t messages) {
  const auto input = dns_like(messages, 7);
  std::array<std::vector<std::int64_t>, all_stages.size()> run_times;
  const auto end = clock::now() + time_per_row * all_stages.size();
  while (clock::now() < end || run_times[0].size() < min_runs) {
    findings found;
    for (const auto stage : all_stages) {
      const auto index = static_cast<std::size_t>(stage);
      bool cut_short = false;
      const auto start = clock::now();
      static_cast<void>(
          stages[index]({*input, validation_level::standard, {mode, 1, {}}}, found, cut_short));
      run_times[index].push_back((clock::now() - start).count());
    }
  }
  for (const auto stage : all_stages) {
    auto& values = run_times[static_cast<std::size_t>(stage)];
    std::sort(values.begin(), values.end());
    const auto quantile = [&](double fraction) {
      return values[static_cast<std::size_t>(fraction * static_cast<double>(values.size() - 1))];
    };
    std::printf("%s %s %zu %ld %ld %ld %ld %ld %ld\n", to_string(stage).data(),
                to_string(mode).data(), messages, quantile(0), quantile(0.1), quantile(0.5),
                quantile(0.9), quantile(0.99), quantile(1));
  }
}

}  // namespace
}  // namespace troupe::bench

int main() {
  using namespace troupe;
  options settings;
  settings.config_folder = "config";
  const auto parts = detail::configured_node_parts(settings);
  std::printf("# stage mode messages, then nanoseconds at 0, 10, 50, 90, 99 and 100 %%\n");
  for (const auto mode : {quality_mode::fast, quality_mode::balanced, quality_mode::accurate}) {
    for (const std::size_t messages : {10U, 100U, 1000U})
      bench::measure(*parts.stages, mode, messages);
  }
}

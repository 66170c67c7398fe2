// What the detector of anomalies costs. Rates are by the processor time of this process.

#include <fmt/core.h>
#include <sys/resource.h>
#include <troupe/rng.hpp>

#include <cmath>
#include <ctime>

#include "actors/modules/anomalies/series_monitor.hpp"
#include "bench/support/samples.hpp"

namespace troupe::anomalies {
namespace {

double processor_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

double peak_megabytes() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return static_cast<double>(usage.ru_maxrss) * 1024 / 1e6;
}

/// The series take turns, as they do in a node. One point of 61 is timed.
void measure_series(int count, int points, double step, double idle_megabytes) {
  std::vector<series_monitor> monitors;
  monitors.reserve(static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i) monitors.emplace_back(std::to_string(i));
  rng random(1);
  bench::samples times;
  int pushed = 0;
  const double start = processor_seconds();
  for (int point = 0; point < points; ++point) {
    const double level = 100 + 30 * std::sin(point * step / 13'751);
    for (series_monitor& monitor : monitors) {
      const bool is_timed = ++pushed % 61 == 0;
      const auto before = is_timed ? bench::clock::now() : bench::clock::time_point();
      bench::do_not_optimize(monitor.push(moment_at(point * step), level + 10 * random.uniform()));
      if (is_timed) times.add(bench::clock::now() - before);
    }
  }
  fmt::print(
      "{:6} series, {:7} points, step {:3} s: {:8.0f} points/s, p99 {:5.1f} us, {:4.0f} MB\n",
      count, points, step, pushed / (processor_seconds() - start), times.microseconds(99),
      peak_megabytes() - idle_megabytes);
}

void measure_fits() {
  constexpr int fits = 1000;
  rng random(2);
  const double start = processor_seconds();
  for (int fit = 0; fit < fits; ++fit) {
    series_monitor monitor("fit");
    for (int point = 0; point < 1000; ++point)
      bench::do_not_optimize(monitor.push(moment_at(point * 300.0), random.uniform()));
  }
  fmt::print("a new detector learns and scores 1,000 points: {:.0f} times/s\n",
             fits / (processor_seconds() - start));
}

}  // namespace
}  // namespace troupe::anomalies

int main() {
  using troupe::anomalies::measure_series;
  troupe::anomalies::measure_fits();
  // The memory is a peak, so each case is larger than the one before.
  const double idle = troupe::anomalies::peak_megabytes();
  measure_series(1, 1'000'000, 300, idle);
  measure_series(5000, 500, 300, idle);
  measure_series(5000, 500, 10, idle);
  measure_series(50'000, 120, 300, idle);
}

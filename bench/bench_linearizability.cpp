// How long the check of 100,000 calls on 100 keys takes, beside recording them. Five clients call each key.

#include <chrono>
#include <cstdio>

#include "tests/support/drawn_history.hpp"

int main() try {
  using namespace troupe;
  using clock = std::chrono::steady_clock;
  bool passed = true;
  for (const double timeouts : {0.0, 0.01, 0.05}) {
    for (const test::drawn_model& kind : test::drawn_models) {
      const std::size_t values = kind.make == counter_model ? 1 : 100'000;  // as the guide advises
      rng random(1);
      call_history history;
      const auto begun = clock::now();
      for (int key = 0; key < 100; ++key) {
        test::drawn_history(
            kind, {.calls = 1000, .clients = 5, .values = values, .timeouts = timeouts}, random)
            .record(history, std::to_string(key));
      }
      const auto recorded = clock::now();
      const history_report report = history.check(kind.make());
      const std::chrono::duration<double> elapsed = clock::now() - recorded;
      std::printf("%-6s %5.2f s, %4.1f times the recording: %s\n", kind.operation, elapsed.count(),
                  elapsed / (recorded - begun), report.summary.c_str());
      passed = passed && report.passed();
    }
  }
  return passed ? 0 : 1;
} catch (const std::exception& problem) {
  std::puts(problem.what());
  return 2;
}

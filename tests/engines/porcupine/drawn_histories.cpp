// Prints 1,000 drawn histories as JSON lines, each with the verdict of Troupe's checker. main.go reads them.

#include <nlohmann/json.hpp>

#include <iostream>

#include "tests/support/drawn_history.hpp"

int main() try {
  using namespace troupe;
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    rng random(seed);
    const test::drawn_model& kind = test::drawn_models.at(seed % 3);
    const test::drawn_history drawn(kind,
                                    {.calls = 20 + random.below(40),
                                     .clients = 2 + random.below(4),
                                     .values = 2 + random.below(20),
                                     .timeouts = 0.05,
                                     .defects = 0.035},
                                    random);
    call_history history;
    drawn.record(history);
    const history_verdict verdict = history.check(kind.make()).verdict;
    nlohmann::json line{{"seed", seed},
                        {"initial", kind.make().initial_state},
                        {"verdict", std::array{"Ok", "Illegal", "Inconclusive"}.at(
                                        static_cast<std::size_t>(verdict))}};
    for (const recorded_call& call : drawn.calls) {
      line["calls"].push_back({{"operation", call.operation},
                               {"argument", call.argument},
                               {"response", call.response.value_or("")},
                               {"begun", call.begun},
                               {"ended", call.ended}});
    }
    std::cout << line << '\n';
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 2;
}

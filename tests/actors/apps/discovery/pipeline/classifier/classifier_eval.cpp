// Measures how long the classifier takes to load its model, and how long it takes for one flow,
// from the packets to the verdict with its evidence. Prints the processor time of the fastest of
// several rounds, because other programs may be using the machine.

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <limits>

#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/real_flows.hpp"
#include "tests/support/paths.hpp"

namespace {

constexpr int rounds = 20;

template <class Work>
double best_seconds(const Work& work) {
  double best = std::numeric_limits<double>::max();
  for (int i = 0; i < rounds; ++i) {
    const std::clock_t begin = std::clock();
    work();
    best = std::min(best, static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC);
  }
  return best;
}

}  // namespace

int main() {
  const std::string path = troupe::source_path("config/models/classifier.model");
  const auto loaded = troupe::classifier::load_model(path);
  const auto captures = troupe::classifier::read_labelled_captures();
  if (!loaded) {
    std::fprintf(stderr, "%s\n", loaded.error().text.c_str());
    return 1;
  }
  if (!captures) {
    std::fprintf(stderr, "%s\n", captures.error().text.c_str());
    return 1;
  }
  const double load =
      best_seconds([&] { static_cast<void>(troupe::classifier::load_model(path)); });
  std::printf("load %.2f ms\n", load * 1e3);
  const auto& flows = captures->flows;
  auto model = *loaded;
  std::size_t answers = 0;
  for (const double early : {model.rule.early_threshold, 2.0}) {
    model.rule.early_threshold = early;
    troupe::classifier::flow_classifier classifier(model);
    const double all = best_seconds([&] {
      for (const auto& flow : flows) answers += classifier.classify(flow.view()).label ? 1U : 0U;
    });
    std::printf("%s: %.1f us a flow\n", early > 1 ? "all segments" : "early decision",
                all / static_cast<double>(flows.size()) * 1e6);
  }
  std::printf("%zu flows, %.1f %% answered\n", flows.size(),
              static_cast<double>(answers) / static_cast<double>(2 * rounds * flows.size()) * 100);
  return 0;
}

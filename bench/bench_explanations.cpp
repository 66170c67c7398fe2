// The processor time of explaining the first group of each capture, as the best of three runs.
//   bench_explanations config/models CAPTURE...
#include <fmt/core.h>

#include <ctime>

#include <troupe/discovery/capture.hpp>

#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/explanation/explain_group.hpp"

namespace troupe::explanation {
namespace {

double explanation_ms(const traffic_group& group, const discovery_result& answer,
                      const explanation_context& context) {
  double best = HUGE_VAL;
  for (int run = 0; run < 3; ++run) {
    const std::clock_t start = std::clock();
    static_cast<void>(explain_group(group, answer, context));
    best = std::min(best, 1e3 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
  }
  return best;
}

error measure_explanations(const std::string& models, const std::string& path) {
  const auto names = classifier::load_model(models + "/classifier.model");
  if (!names) return names.error();
  const auto formats = grammar::load_grammar_model(models + "/grammar.model");
  if (!formats) return formats.error();
  const auto capture = read_capture(path, {});
  if (!capture) return capture.error();
  if (capture->groups.empty()) return {errc::bad_input, path + " has no traffic"};
  const traffic_group& group = *capture->groups.front();
  const explanation_context context{std::make_shared<classifier::classifier_model>(*names),
                                    std::make_shared<grammar::grammar_model>(*formats)};
  discovery_result answer;
  answer.found.protocol = std::make_shared<classification>(classifier::classify(*names, group, {}));
  fmt::print("{}: protocol {:.1f} ms; format", path, explanation_ms(group, answer, context));
  answer.found = {};
  for (const quality_mode mode : {quality_mode::balanced, quality_mode::accurate}) {
    answer.mode = mode;
    answer.found.grammar =
        std::make_shared<format>(grammar::infer_format(group, {}, {mode}, *formats));
    fmt::print(" {} {:.1f} ms", to_string(mode), explanation_ms(group, answer, context));
  }
  fmt::print("\n");
  return {};
}

}  // namespace
}  // namespace troupe::explanation

int main(int count, char** arguments) {
  for (int index = 2; index < count; ++index) {
    const auto problem = troupe::explanation::measure_explanations(arguments[1], arguments[index]);
    if (!problem) continue;
    fmt::print(stderr, "{}\n", problem.text);
    return 1;
  }
}

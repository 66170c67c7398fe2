#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"

#include <utility>

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/discovery/pipeline/parser/parse_all.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"

namespace troupe::worker {

namespace {

template <class Result>
std::shared_ptr<const Result> keep(Result result, bool& cut_short) {
  cut_short = result.cut_short;
  return std::make_shared<const Result>(std::move(result));
}

error run_statistics(const stage_input& input, findings& found, bool& cut_short) {
  found.stats = keep(statistics::compute_statistics(input.traffic, input.context), cut_short);
  return {};
}

error run_grammar(const grammar::grammar_model* model, const stage_input& input, findings& found,
                  bool& cut_short) {
  if (model == nullptr) return {errc::grammar_failed, "no grammar model is loaded"};
  if (!found.stats) return {errc::grammar_failed, "inference needs the statistics"};
  if (input.traffic.messages.empty()) {
    return {errc::grammar_failed, "the group has no message with payload"};
  }
  found.grammar =
      keep(grammar::infer_format(input.traffic, *found.stats, input.context, *model), cut_short);
  return {};
}

error run_parser(const stage_input& input, findings& found, bool& cut_short) {
  if (!found.grammar) return {errc::parser_failed, "parsing needs a format"};
  found.parse = keep(parser::parse_all(*found.grammar, input.traffic, input.context), cut_short);
  return {};
}

error run_validator(const stage_input& input, findings& found, bool& cut_short) {
  if (!found.grammar) return {errc::validator_failed, "validation needs a format"};
  found.validity = keep(
      validator::validate(*found.grammar, input.traffic, input.level, input.context), cut_short);
  return {};
}

}  // namespace

stage_table make_stage_table(std::shared_ptr<const classifier::classifier_model> classifier,
                             std::shared_ptr<const grammar::grammar_model> grammar) {
  auto run_classifier = [model = std::move(classifier)](const stage_input& input, findings& found,
                                                        bool& cut_short) -> error {
    if (!model) return {errc::classifier_failed, "no classifier model is loaded"};
    found.protocol = keep(classifier::classify(*model, input.traffic, input.context), cut_short);
    return {};
  };
  auto run_grammar_model = [model = std::move(grammar)](const stage_input& input, findings& found,
                                                        bool& cut_short) {
    return run_grammar(model.get(), input, found, cut_short);
  };
  return {run_statistics, run_grammar_model, run_parser, run_classifier, run_validator};
}

}  // namespace troupe::worker

#include "actors/apps/discovery/pipeline/grammar_training/training_evaluation.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"

namespace troupe::grammar {

scored_protocol evaluate_model(const grammar_model& model, const labelled_protocol& truth) {
  const auto score = [&](const labelled_protocol& messages) {
    return score_boundaries(
        infer_format(messages.traffic, {}, {quality_mode::accurate, 1, {}}, model), messages);
  };
  return {truth.traffic.name, score(truth), score(spread_messages(truth, 12)).f1};
}

std::vector<scored_protocol> cross_validate(const grammar_trainer& trainer,
                                            std::span<const labelled_protocol* const> protocols,
                                            std::size_t folds) {
  std::vector<scored_protocol> out(protocols.size());
  // Two folders may have the same protocol, which must then be left out of both.
  const auto fold_of = [&](std::size_t index) {
    const auto first =
        std::ranges::find(protocols, protocols[index]->traffic.name,
                          [](const auto* protocol) { return protocol->traffic.name; });
    return static_cast<std::size_t>(first - protocols.begin()) % folds;
  };
  for (std::size_t fold = 0; fold < std::min(folds, protocols.size()); ++fold) {
    std::vector<const labelled_protocol*> others;
    for (std::size_t i = 0; i < protocols.size(); ++i)
      if (fold_of(i) != fold) others.push_back(protocols[i]);
    const auto model = trainer.fine_tuned(others);
    for (std::size_t i = 0; i < protocols.size(); ++i)
      if (fold_of(i) == fold) out[i] = evaluate_model(model, *protocols[i]);
  }
  return out;
}

scored_protocol mean_of(std::string name, std::span<const scored_protocol> protocols) {
  using scores = boundary_scores;
  scored_protocol mean{std::move(name), {}};
  const auto count = static_cast<double>(protocols.size());
  for (const auto& protocol : protocols) {
    for (const auto score :
         {&scores::f1, &scores::false_rate, &scores::fms, &scores::perfection, &scores::v_measure})
      mean.scores.*score += protocol.scores.*score / count;
    mean.f1_of_twelve += protocol.f1_of_twelve / count;
  }
  return mean;
}

std::string score_table(std::span<const scored_protocol> rows) {
  if (rows.empty()) return {};
  std::string table =
      "\n| F1    | FPR   | FMS   | perf. | V     | F1@12 | protocols "
      "|\n|-------|-------|-------|-------|-------|-------|---|\n";
  for (const auto& [name, scores, f1_of_twelve] : rows) {
    for (const double score : {scores.f1, scores.false_rate, scores.fms, scores.perfection,
                               scores.v_measure, f1_of_twelve})
      table += concat({"| ", fixed_number(score, 3), " "});
    table += concat({"| ", name, " |\n"});
  }
  return table;
}

std::string model_card(const grammar_model& model, const grammar_training_options& options,
                       std::span<const labelled_protocol* const> learnt_from,
                       const std::string& figures) {
  const auto networks = concat(
      {"The networks of the grammar stage. One chooses the bytes that tell the type of a message (",
       std::to_string(model.keywords.weights.size()), " weights).\nThe other ",
       std::to_string(model.fields.size()), " say where fields begin and what they mean (",
       std::to_string(model.fields.front().weights.size()), " weights each). ",
       "ACCURATE takes their mean for the header and the frequent types. ",
       "Otherwise the first one answers."});
  const auto training = concat(
      {"`troupe train grammar --seed ", std::to_string(options.seed), " --made-up ",
       std::to_string(options.made_up), "` with ", std::to_string(learnt_from.size()),
       " labelled protocols", learnt_from.empty() ? "" : ": ",
       join(learnt_from, ", ", [](const auto* protocol) { return protocol->traffic.name; }), "."});
  constexpr std::string_view legend =
      "These are scores of field boundaries and, as V, of message types. F1@12 is from 12 "
      "messages.\n";
  constexpr std::string_view limits =
      "- A fold leaves a protocol out of the training, but not out of the design of the evidence "
      "and rules.\n"
      "- Bytes that never change do not show where their fields begin. The cuts there follow "
      "habit.\n"
      "- Only the networks for fields learn from labelled protocols.\n"
      "- Text is cut by rules, not by the networks.\n";
  return concat({"# ", model.name, "\n\n", networks, "\n\n## Training\n\n", training,
                 "\n\n## Figures\n\n", legend, figures, "\n## Limits\n\n", limits});
}

}  // namespace troupe::grammar

#include "actors/discovery/pipeline/grammar_training/grammar_trainer.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/discovery/pipeline/grammar/predictor.hpp"
#include "actors/discovery/pipeline/grammar_training/made_up_protocols.hpp"

namespace troupe::grammar {

namespace {

// The sizes, rates and ratios in this file were chosen as docs/format-inference.md says.

void append(std::vector<training_example>& all, std::vector<training_example> added) {
  std::ranges::move(added, std::back_inserter(all));
}

example_set set_of(const std::vector<training_example>& examples, double weight) {
  example_set set{{}, weight};
  for (const auto& example : examples) set.examples.push_back(&example);
  return set;
}

/// Four decimals change no result, and halve the file.
void round_weights(network& net) {
  for (auto& weight : net.weights)
    weight = std::clamp(std::round(weight * 1e4F) / 1e4F, -max_weight, max_weight);
}

}  // namespace

grammar_trainer::grammar_trainer(grammar_training_options options, training_progress report)
    : options_(std::move(options)),
      report_(std::move(report)),
      model_{options_.name,
             {.inputs = feature_count<keyword_evidence>, .channels = 32, .layers = 2, .outputs = 1},
             {.inputs = feature_count<column_evidence>,
              .channels = 40,
              .layers = 5,
              .outputs = feature_count<column_prediction>}} {
  rng random(options_.seed);
  const auto train = [&](std::string_view subject, network& net,
                         std::vector<training_example>& examples, auto examples_of,
                         loss_gradient loss, std::uint32_t steps, double dropout) {
    for (std::uint32_t index = 1; index <= options_.made_up; ++index) {
      append(examples, examples_of(index % 3 != 0 ? made_up::network_protocol(random())
                                                  : made_up::device_protocol(random())));
      if (index % 4000 == 0 || index == options_.made_up)
        announce(
            concat({subject, ": ", ratio_text(index, options_.made_up), " made-up protocols"}));
    }
    initialise(net, random);
    const auto on_progress = [&](std::uint32_t done) {
      announce(concat({subject, ": ", ratio_text(done, steps), " steps"}));
    };
    optimise(net, std::array{set_of(examples, 1)}, loss,
             {.steps = steps,
              .rate = 0.004,
              .decay = 0.05,
              .input_dropout = dropout,
              .on_progress = on_progress},
             random);
    round_weights(net);
  };
  std::vector<training_example> type_examples;
  train(
      "message types", model_.keywords, type_examples,
      [&](const auto& protocol) { return keyword_examples(protocol, random); },
      keyword_loss_gradient, options_.made_up / 4, 0.2);
  train(
      "fields", model_.fields, field_examples_,
      [&](const auto& protocol) { return field_examples(protocol, model_); }, field_loss_gradient,
      options_.made_up, 0.1);
}

grammar_model grammar_trainer::fine_tuned(
    std::span<const labelled_protocol* const> protocols) const {
  constexpr int variants = 16;
  auto model = model_;
  if (protocols.empty()) return model;
  announce(concat({"fine-tuning on ", std::to_string(protocols.size()), " labelled protocols"}));
  rng random(mix(options_.seed, protocols.size()));
  std::vector<training_example> fields;
  for (const auto* protocol : protocols) {
    for (int i = 0; i < variants; ++i) {
      const auto variant = i == 0 ? *protocol : random_variant(*protocol, random);
      append(fields, field_examples(variant, model_));
    }
  }
  const auto count = static_cast<std::uint32_t>(protocols.size());
  optimise(model.fields, std::array{set_of(field_examples_, 1), set_of(fields, 1)},
           field_loss_gradient, {.steps = 8 * count, .rate = 0.0004, .input_dropout = 0.05},
           random);
  // The mean of the weights before and after does better on other protocols
  // (Wortsman et al., CVPR 2022).
  for (std::size_t i = 0; i < model.fields.weights.size(); ++i)
    model.fields.weights[i] = (model.fields.weights[i] + model_.fields.weights[i]) / 2;
  round_weights(model.fields);
  return model;
}

void grammar_trainer::announce(const std::string& text) const {
  if (report_) report_(text);
}

}  // namespace troupe::grammar

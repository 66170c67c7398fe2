#include "actors/apps/discovery/pipeline/grammar_training/grammar_trainer.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_protocols.hpp"

namespace troupe::grammar {

namespace {

// The sizes, rates and ratios in this file were chosen as docs/design/format-inference.md says.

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

/// The mean of several networks errs less than one, and each further network gains less (decision 17).
constexpr std::size_t field_network_count = 4;

}  // namespace

grammar_trainer::grammar_trainer(grammar_training_options options, training_progress report)
    : options_(std::move(options)),
      report_(std::move(report)),
      model_{options_.name,
             {.inputs = feature_count<keyword_evidence>, .channels = 32, .layers = 2, .outputs = 1},
             {}} {
  rng random(options_.seed);
  const auto keyword_examples_of = [&](const labelled_protocol& protocol) {
    return keyword_examples(protocol, random);
  };
  train("message types", model_.keywords,
        made_up_examples("message types", keyword_examples_of, random), keyword_loss_gradient,
        {.steps = options_.made_up / 4, .input_dropout = 0.2}, random);
  field_examples_ = made_up_examples(
      "fields", [&](const auto& protocol) { return field_examples(protocol, model_); }, random);
  model_.fields.assign(field_network_count, {.inputs = feature_count<column_evidence>,
                                             .channels = 40,
                                             .layers = 5,
                                             .outputs = feature_count<column_prediction>});
  for (std::size_t index = 0; index < field_network_count; ++index)
    train(concat({"fields, network ", ratio_text(index + 1, field_network_count)}),
          model_.fields[index], field_examples_, field_loss_gradient,
          {.steps = options_.made_up, .input_dropout = 0.1}, random);
}

std::vector<training_example> grammar_trainer::made_up_examples(std::string_view subject,
                                                                const example_source& examples_of,
                                                                rng& random) const {
  std::vector<training_example> examples;
  for (std::uint32_t index = 1; index <= options_.made_up; ++index) {
    append(examples, examples_of(index % 3 != 0 ? made_up::network_protocol(random())
                                                : made_up::device_protocol(random())));
    if (index % 4000 == 0 || index == options_.made_up)
      announce(concat({subject, ": ", ratio_text(index, options_.made_up), " made-up protocols"}));
  }
  return examples;
}

void grammar_trainer::train(std::string_view subject, network& net,
                            const std::vector<training_example>& examples, loss_gradient loss,
                            optimizer_options schedule, rng& random) const {
  schedule.rate = 0.004;
  schedule.decay = 0.05;
  schedule.on_progress = [&](std::uint32_t done) {
    announce(concat({subject, ": ", ratio_text(done, schedule.steps), " steps"}));
  };
  initialise(net, random);
  optimise(net, std::array{set_of(examples, 1)}, loss, schedule, random);
  round_weights(net);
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
  const std::array sets{set_of(field_examples_, 1), set_of(fields, 1)};
  for (auto& net : model.fields) {
    optimise(net, sets, field_loss_gradient,
             {.steps = 8 * count, .rate = 0.0004, .input_dropout = 0.05}, random);
    round_weights(net);
  }
  return model;
}

void grammar_trainer::announce(const std::string& text) const {
  if (report_) report_(text);
}

}  // namespace troupe::grammar

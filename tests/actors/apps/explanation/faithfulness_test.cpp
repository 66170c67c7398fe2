// Trains each kind of classifier without some sources, and removes bytes from their flows.
#include <gtest/gtest.h>

#include <fmt/core.h>

#include <ctime>
#include <numeric>

#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"
#include "actors/apps/explanation/flow_explainer.hpp"
#include "tests/actors/apps/discovery/pipeline/classifier/real_flows.hpp"

namespace troupe::explanation {
namespace {

using classifier::classifier_model;
using classifier::labelled_flow;

constexpr std::size_t removed_bytes = 4;  // of each message

// Returns the confidence in the explained answer after other values have replaced the highest ranks.
double confidence_without(const classifier_model& model, labelled_flow flow,
                          const decision& explained, rng& random) {
  flow.opening.resize(explained.messages.size());
  for (std::size_t index = 0; index < flow.opening.size(); ++index) {
    std::vector<double> ranks = explained.messages[index].saliency;
    for (std::size_t count = std::min(removed_bytes, ranks.size()); count > 0; --count) {
      const auto highest = std::ranges::max_element(ranks);
      flow.bytes[flow.opening[index].offset + static_cast<std::size_t>(highest - ranks.begin())] ^=
          static_cast<std::uint8_t>(1 + random.below(255));
      *highest = -HUGE_VAL;
    }
  }
  const auto candidates = classifier::classify_flow(model, flow.view()).candidates;
  const auto found = std::ranges::find(candidates, explained.answer, &verdict::candidate::label);
  // An answer that is no candidate any more has at most the confidence of the last one.
  return found != candidates.end() ? found->confidence
         : candidates.empty()      ? 0
                                   : candidates.back().confidence;
}

struct removal_figures {
  double before = 0;
  double highest = 0;
  double at_random = 0;
  double first = 0;
  double max_gap = 0;  // between the sum of the parts and the difference of the outputs, relative
  std::vector<double> milliseconds;

  void add(const classifier_model& model, const labelled_flow& flow, rng& random) {
    const verdict answer = classifier::classify_flow(model, flow.view());
    if (!answer.label) return;
    const std::clock_t start = std::clock();
    decision explained = *flow_explainer(model).explain(flow.view(), answer);
    milliseconds.push_back(1e3 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
    double sum = 0;
    for (const contribution& part : explained.features) sum += part.value;
    max_gap = std::max(max_gap, std::abs(sum / (explained.value - explained.expected) - 1));
    before += answer.confidence;
    highest += confidence_without(model, flow, explained, random);
    for (salient_message& message : explained.messages)
      std::ranges::generate(message.saliency, [&] { return random.uniform(); });
    at_random += confidence_without(model, flow, explained, random);
    for (salient_message& message : explained.messages) std::ranges::fill(message.saliency, 0);
    first += confidence_without(model, flow, explained, random);
  }
};

void expect_faithful(const classifier_model& model, std::span<const labelled_flow> flows) {
  rng random(1);
  removal_figures sums;
  for (const labelled_flow& flow : flows) sums.add(model, flow, random);
  const std::size_t count = sums.milliseconds.size();
  ASSERT_GT(count, 50U);
  std::ranges::sort(sums.milliseconds);
  const double unit = 100 / static_cast<double>(count);
  fmt::print(
      "{}: {} of {} flows named with {:.1f} %; without the highest bytes {:.1f} %, random ones "
      "{:.1f} %, the first {:.1f} %; largest gap {:.1e}; median {:.1f} ms, at most {:.1f} ms\n",
      model.name, count, flows.size(), unit * sums.before, unit * sums.highest,
      unit * sums.at_random, unit * sums.first, sums.max_gap, sums.milliseconds[count / 2],
      sums.milliseconds.back());
  EXPECT_GT(sums.before - sums.highest, 2 * (sums.before - sums.at_random));
  EXPECT_LT(sums.max_gap, 1e-3);
}

TEST(faithfulness, removing_the_highest_bytes_costs_twice_as_much_as_removing_random_ones) {
  if (!classifier::has_labelled_captures()) GTEST_SKIP() << "no labelled captures";
  std::vector<labelled_flow> training;
  std::vector<labelled_flow> left_out;  // one flow of each capture
  const auto folder = classifier::read_labelled_captures();
  for (const labelled_flow& flow : folder->flows) {
    if (flow.source == "ntop/nDPI" || flow.source == "zeek/zeek") {
      training.push_back(flow);
    } else if (left_out.empty() || left_out.back().capture != flow.capture) {
      left_out.push_back(flow);
    }
  }
  const classifier::training_options options{.name = "ensemble", .folds = 2, .left_out_groups = 2};
  expect_faithful(classifier::train_classifier(*classifier::run_trials(training, options), options),
                  left_out);
  for (const auto& [name, train] : {std::pair("recurrent", &classifier::train_recurrent),
                                    {"convolutional", &classifier::train_convolutional}})
    expect_faithful(*classifier::train_alone(training, train, {.name = name}), left_out);
}

}  // namespace
}  // namespace troupe::explanation

#include "actors/apps/discovery/pipeline/grammar_training/optimizer.hpp"

#include <Eigen/Core>
#include <algorithm>
#include <cmath>

namespace troupe::grammar {

namespace {

constexpr std::size_t positions_per_step = 768;

/// Draws examples by their weights.
class example_sampler {
 public:
  explicit example_sampler(std::span<const example_set> sets) {
    double sum = 0;
    for (const auto& set : sets) {
      double total = 0;
      for (const auto* example : set.examples) total += example->weight;
      for (const auto* example : set.examples)
        cumulative_.emplace_back(sum += set.weight * example->weight / total, example);
    }
  }

  [[nodiscard]] bool empty() const { return cumulative_.empty(); }

  const training_example& operator()(rng& random) const {
    return *std::ranges::lower_bound(cumulative_, random.uniform() * cumulative_.back().first, {},
                                     [](const auto& entry) { return entry.first; })
                ->second;
  }

 private:
  std::vector<std::pair<double, const training_example*>> cumulative_;
};

/// Training is faster on inputs with a mean of 0 and similar deviations. Afterwards this change is folded
/// into the first step of the network.
struct input_scaling {
  input_scaling(const example_sampler& sample, std::uint32_t inputs, rng& random)
      : mean(Eigen::ArrayXf::Zero(inputs)), factor(mean) {
    constexpr int count = 4000;
    for (int i = 0; i < count; ++i) {
      const auto& example = sample(random);
      const Eigen::ArrayXf values =
          position_of(example, random.below(example.inputs.size() / inputs)).cast<float>() / 255;
      mean += values / count;
      factor += values.square() / count;
    }
    factor = 1 / (factor - mean.square() + 0.02F).sqrt();
  }

  [[nodiscard]] Eigen::Map<const Eigen::ArrayX<std::uint8_t>> position_of(
      const training_example& example, std::size_t index) const {
    return {&example.inputs[index * static_cast<std::size_t>(mean.size())], mean.size()};
  }

  /// Changes the network so that it gives the same outputs for scaled inputs, or again for plain ones.
  void adapt(network& net, bool to_scaled) const {
    Eigen::Map<Eigen::MatrixXf> weights(net.weights.data(), net.channels, net.inputs + 1);
    for (Eigen::Index input = 0; input < mean.size(); ++input) {
      if (!to_scaled) weights.col(input) *= factor[input];
      weights.col(net.inputs) += weights.col(input) * (to_scaled ? mean[input] : -mean[input]);
      if (to_scaled) weights.col(input) /= factor[input];
    }
  }

  Eigen::ArrayXf mean;
  Eigen::ArrayXf factor;
};

struct batch {
  std::vector<const training_example*> examples;
  std::vector<std::uint32_t> sequences;
  std::vector<float> inputs;

  void add(const training_example& example, const input_scaling& scaling, double dropout,
           rng& random) {
    examples.push_back(&example);
    sequences.insert(sequences.end(), example.sequences.begin(), example.sequences.end());
    Eigen::ArrayXf factor = scaling.factor / static_cast<float>(1 - dropout);
    for (auto& kept : factor)
      if (dropout > 0 && random.chance(dropout)) kept = 0;
    const auto width = static_cast<std::size_t>(factor.size());
    const auto begin = inputs.size();
    inputs.resize(begin + example.inputs.size());
    for (std::size_t position = 0; position * width < example.inputs.size(); ++position)
      Eigen::Map<Eigen::ArrayXf>(&inputs[begin + position * width], factor.size()) =
          (scaling.position_of(example, position).cast<float>() * (1.0F / 255) - scaling.mean) *
          factor;
  }

  [[nodiscard]] std::vector<float> gradient(const network& net, loss_gradient loss) const {
    const network_pass pass(net, inputs, sequences);
    auto outputs = pass.outputs();
    for (std::size_t begin = 0; const auto* example : examples) {
      loss(example->targets, std::span(outputs).subspan(begin, example->targets.size()));
      begin += example->targets.size();
    }
    // Subnormal numbers would slow the products down many times.
    for (auto& derivative : outputs)
      if (std::abs(derivative) < 1e-7F) derivative = 0;
    return pass.gradient(outputs);
  }
};

}  // namespace

void initialise(network& net, rng& random) {
  net.weights.resize(net.weight_count());
  for (std::size_t i = 0; i < net.weights.size(); ++i) {
    // The later steps begin small, so that each layer at first passes its input on.
    const auto limit =
        i < net.first_weight(1) ? std::sqrt(12.0 / net.inputs) : std::sqrt(0.3 / net.channels);
    net.weights[i] = static_cast<float>((2 * random.uniform() - 1) * limit);
  }
}

void optimise(network& net, std::span<const example_set> sets, loss_gradient loss,
              const optimizer_options& options, rng& random) {
  const example_sampler sample(sets);
  if (sample.empty()) return;
  const input_scaling scaling(sample, net.inputs, random);
  scaling.adapt(net, true);
  Eigen::ArrayXf momentum = Eigen::ArrayXf::Zero(std::ssize(net.weights));
  Eigen::ArrayXf variance = momentum;
  for (std::uint32_t step = 1; step <= options.steps; ++step) {
    batch examples;
    examples.inputs.reserve(2 * positions_per_step * net.inputs);
    while (examples.inputs.size() < positions_per_step * net.inputs)
      examples.add(sample(random), scaling, options.input_dropout, random);
    const auto derivatives = examples.gradient(net, loss);
    const Eigen::ArrayXf gradient =
        Eigen::Map<const Eigen::ArrayXf>(derivatives.data(), momentum.size()) + 1e-12F;
    momentum += 0.1F * (gradient - momentum);
    variance += std::max(0.01F, 1.0F / static_cast<float>(step)) * (gradient.square() - variance);
    const auto done = static_cast<double>(step) / (options.steps + 1);
    const auto rate = static_cast<float>(options.rate * std::min(done / 0.05, (1 - done) / 0.95));
    const Eigen::ArrayXf update = momentum / (variance.sqrt() + 1e-6F);
    Eigen::Map<Eigen::ArrayXf> weights(net.weights.data(), momentum.size());
    weights -= rate * (update + static_cast<float>(options.decay) * weights);
    if (options.on_progress && step % std::max(1U, options.steps / 10) == 0)
      options.on_progress(step);
  }
  scaling.adapt(net, false);
}

}  // namespace troupe::grammar

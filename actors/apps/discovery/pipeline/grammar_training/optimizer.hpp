#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include <troupe/rng.hpp>
#include "actors/apps/discovery/pipeline/grammar/network.hpp"

namespace troupe::grammar {

/// Positions that a network sees together, and what it should answer. Inputs are stored as bytes,
/// 0 to 255 for 0 to 1, which keeps millions of positions in memory.
struct training_example {
  std::vector<std::uint32_t> sequences;  // their lengths
  std::vector<std::uint8_t> inputs;
  std::vector<float> targets;  // one for each output; a negative one is unknown
  double weight = 1;           // how often it is drawn, relative to the others of its set
};

/// Replaces the outputs for one example by the derivatives of a loss.
using loss_gradient = void (*)(std::span<const float> targets, std::span<float> outputs);

/// Examples that together make up the fraction `weight` of all that are drawn.
struct example_set {
  std::vector<const training_example*> examples;
  double weight = 1;
};

struct optimizer_options {
  std::uint32_t steps = 0;
  double rate = 0.004;       // the largest learning rate
  double decay = 0.02;       // of the weights, times the rate in each step
  double input_dropout = 0;  // the chance that an example gets the mean instead of an input
  std::function<void(std::uint32_t steps_done)> on_progress = {};  // after each tenth
};

/// Gives the network random weights (He et al., ICCV 2015).
void initialise(network& net, rng& random);

/// Trains by AdamW (Loshchilov and Hutter, ICLR 2019) in one cycle of the learning rate.
void optimise(network& net, std::span<const example_set> sets, loss_gradient loss,
              const optimizer_options& options, rng& random);

}  // namespace troupe::grammar

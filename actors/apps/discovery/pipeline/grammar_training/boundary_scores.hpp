#pragma once

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/partition.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

namespace troupe::grammar {

/// How well inferred fields agree with labelled ones; all scores are 0..1. A boundary is an offset
/// in a message at which a field begins. Offset 0 does not count.
struct boundary_scores {
  double f1 = 0;          // of the boundaries of all messages together
  double false_rate = 0;  // fraction of the offsets without a boundary that were given one
  double fms = 0;         // Format Match Score (Kleber et al., WOOT 2018), mean over messages
  double perfection = 0;  // fraction of the true fields found with both edges and no cut inside
  double v_measure = 0;   // of the message types
};

/// Returns the labelled types of the messages with these indices.
[[nodiscard]] partition true_types(const labelled_protocol& truth,
                                   std::span<const std::uint32_t> messages);

/// Returns the harmonic mean of homogeneity and completeness (Rosenberg and Hirschberg, EMNLP 2007).
[[nodiscard]] double v_measure(const partition& truth, const partition& found);

[[nodiscard]] boundary_scores score_boundaries(const format& found, const labelled_protocol& truth);

}  // namespace troupe::grammar

#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <troupe/discovery/traffic.hpp>

#include "actors/apps/discovery/pipeline/classifier/vocabulary.hpp"

namespace troupe::classifier {

/// What features say for a label. The rate r of a feature is the fraction of the label's captures that have it,
/// and its precision p is r divided by the sum of the rates of all labels.
struct label_votes {
  float exclusive = 0;    // p^2: other labels do not have the feature
  float distinctive = 0;  // r p: and this label often has it
  float expected = 0;     // r^2 sqrt(p): a flow of this label should have it
};

/// Lets each feature vote for the labels that it is typical of, by the number of the label's
/// training captures that contain it. Captures are counted instead of flows, because the flows of
/// one capture are not independent of each other. docs/design/classifier.md, "Recipe", has the formula.
class vote_model {
 public:
  /// A label whose captures contain a pattern.
  struct sighting {
    std::uint8_t label = 0;
    std::uint8_t captures = 0;  // 255 means 255 or more

    friend bool operator==(const sighting&, const sighting&) = default;
  };

  vote_model() = default;
  /// The sightings of pattern p have the indices [offsets[p], offsets[p + 1]).
  vote_model(std::vector<std::uint32_t> captures_of_label, std::vector<std::uint32_t> offsets,
             std::vector<sighting> sightings);

  /// Adds the votes of `count` features of `pattern` to `votes`, which has one element per label.
  void add(pattern_id pattern, std::uint32_t count, std::span<label_votes> votes) const noexcept {
    const auto factor = static_cast<float>(count);
    for (std::uint32_t i = offsets_[pattern]; i < offsets_[pattern + 1]; ++i) {
      auto& sum = votes[sightings_[i].label];
      sum.exclusive += factor * weights_[i].exclusive;
      sum.distinctive += factor * weights_[i].distinctive;
      sum.expected += factor * weights_[i].expected;
    }
  }

  /// The vote of one feature of the pattern for one label, 0..1.
  [[nodiscard]] label_votes vote(pattern_id pattern, std::size_t label) const noexcept;
  /// The number of captures of `label` that contain the pattern, at most 255.
  [[nodiscard]] std::uint32_t captures(pattern_id pattern, std::size_t label) const noexcept;

  /// The number of captures of any label that contain the pattern.
  [[nodiscard]] std::uint32_t all_captures(pattern_id pattern) const noexcept;

  [[nodiscard]] std::span<const std::uint32_t> captures_of_label() const noexcept {
    return captures_of_label_;
  }
  [[nodiscard]] std::span<const std::uint32_t> offsets() const noexcept { return offsets_; }
  [[nodiscard]] std::span<const sighting> sightings() const noexcept { return sightings_; }

 private:
  std::vector<std::uint32_t> captures_of_label_;
  std::vector<std::uint32_t> offsets_;
  std::vector<sighting> sightings_;
  std::vector<label_votes> weights_;  // the vote of one feature, by sighting
};

/// The label and the capture of a training flow, as indices, and its service.
struct flow_origin {
  std::uint8_t label = 0;
  std::uint32_t capture = 0;
  transport l4 = transport::none;
  std::uint16_t port = 0;  // the lower one
};

[[nodiscard]] vote_model learn_votes(std::span<const learnt_pattern> patterns,
                                     std::span<const flow_origin> flows, std::size_t label_count);

}  // namespace troupe::classifier

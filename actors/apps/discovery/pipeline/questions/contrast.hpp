#pragma once

#include <optional>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/value_series.hpp"

// The measure of evidence of `troupe compare`. docs/guides/questions.md explains its terms.

namespace troupe::questions {

/// The recordings of an experiment, in the order in which they were made.
struct experiment {
  std::vector<std::size_t>
      state_of;  // by recording; states are numbered from 0, as they first occur
  std::size_t state_count = 0;
};

/// What one byte, field or property is in the messages of a class, in the order of time.
struct value_trace {
  enum class scale : std::uint8_t { byte, number, name };  // names have no order
  struct sample {
    value_series::occurrence bytes;
    std::size_t recording = 0;
    double value = 0;
  };

  scale kind = scale::byte;
  std::vector<sample> samples = {};
  double rate_elsewhere = 0.5;  // new values per message at this offset in the other classes
  double min_rate = 0;          // no lower rate can be told from the messages of the group
  bool may_carry = false;       // the byte beside it moves, so this may be its upper byte
  bool is_selected = false;     // bytes select its class, which is one of many that were tried
};

enum class change_kind : std::uint8_t { differs, moves, only_in };

/// The values that one state has and another, the reference, never has.
struct contrast {
  change_kind kind = change_kind::differs;
  double bits = 0;  // the evidence: each bit halves the odds that it is chance
  std::size_t reference = 0;
  std::size_t state = 0;
  std::uint8_t mask = 0;     // the bits of a byte that show it; 0 if the value as a whole does
  std::size_t episodes = 0;  // how often the trace leaves the values of the reference
  std::size_t returns = 0;   // how often the trace comes back to a state that it has had
  bool is_steady = false;    // it `differs`, and stands still within both states
  bool may_drift = false;    // a sensor could have gone that far by itself
  std::vector<value_series::occurrence> news = {};  // the samples with such values
};

/// Returns the contrast of the two states that differ most, with the mean evidence of all pairs of states.
/// There is none if the trace changes as much by itself, or if a repeated state contradicts it.
[[nodiscard]] std::optional<contrast> find_contrast(const value_trace& trace,
                                                    const experiment& recordings);

}  // namespace troupe::questions

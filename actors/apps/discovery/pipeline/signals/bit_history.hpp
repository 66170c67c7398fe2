#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/signals/bit_signal.hpp"

namespace troupe::signals {

/// Adds the bits of `before` that differ in `after` to `flips`. Returns whether one had rarely flipped so far.
bool count_flips(payload before, payload after, std::vector<std::uint32_t>& flips);

/// How the bits of successive messages of one size change. It refers to the bytes of the messages.
struct bit_history {
  /// There must be a message, and none may have more than `max_message_bytes`.
  explicit bit_history(std::vector<payload> in_order);

  /// Returns the value of a range in each message.
  [[nodiscard]] std::vector<std::uint64_t> values(const bit_range& range) const;

  std::vector<payload> messages;
  std::uint32_t size_bits = 0;
  std::vector<std::uint32_t> flips;  // by the number of the bit
  bit_set varying;
  bit_set ones;  // the bits that are always 1
  /// The messages whose step from the one before is looked at: about 4,096 at most, spread over the
  /// whole time, and those with the first changes of each bit.
  std::vector<std::uint32_t> steps;
};

}  // namespace troupe::signals

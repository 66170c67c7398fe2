#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/features.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// How a byte changes from scope to scope. "Left" is the byte before it.
struct column_steps {
  float changes = 0;  // fraction of the steps; the next four are fractions of the changes
  float adds_one = 0;
  float rises = 0;  // by 1 to 127, modulo 256
  float step_bits = 0;
  float left_follows = 0;   // left changes too
  float follows_left = 0;   // fraction of the changes of left
  by_byte_order carries{};  // both change as the halves of one number do in a small step
};

/// Statistics of a column: the bytes that many scopes have at one offset.
struct column {
  float present = 0;  // fraction of the scopes that reach the offset
  float log_count = 0;
  std::array<float, 10>
      classes{};  // 0, 1, 2-4, controls, signs, digits, letters, 127-191, 192-254, 255
  float entropy = 0;
  float variety = 0;  // entropy / the largest entropy that so many scopes can have
  float is_constant = 0;
  float most_frequent = 0;
  float distinct = 0;
  float mean = 0;
  float value_bits = 0;
  float set_bits = 0;
  float varying_bits = 0;
  float log_range = 0;
  float is_bcd = 0;

  // These describe the column together with the one to its left.
  float shared_information = 0;
  std::array<float, 3> zeros{};  // both, only the left one, only this one
  float equals_left = 0;
  by_byte_order pair_log_range{};  // of both as one number

  column_steps in_stream;  // from the last scope of the same flow and direction
  column_steps
      from_similar;        // from the most similar recent scope, which is mostly of the same device
  float echoes = 0;        // the request had the same byte
  float follows_size = 0;  // the byte changes by as much as the size of the scope
  by_byte_order follows_time{};  // four bytes from here on grow as the capture time does
};

/// Describes the first `end` columns of the scopes.
[[nodiscard]] std::vector<column> describe_columns(std::span<const scope> scopes,
                                                   const sample_list& samples, std::uint32_t end);

}  // namespace troupe::grammar

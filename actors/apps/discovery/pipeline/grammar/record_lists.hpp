#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Records of one size that fill the scopes to their end.
struct record_list {
  std::uint32_t begin = 0;        // offset of the first record in every scope
  std::uint32_t record_size = 0;  // bytes of one record
  std::uint32_t sizes = 0;        // number of different scope sizes
};

/// Finds records of one size. They show in scopes whose sizes differ by multiples of that record
/// size s. By chance k different sizes do so once in s^(k-1) times, and a chance of 2 in 100 is the
/// limit. The records begin where describing the classes of their bytes, position by position, is
/// shortest (minimum description length). If telling the positions apart saves little, there are no
/// records. Two sizes are enough if a byte just before the records gives their number.
[[nodiscard]] std::optional<record_list> find_records(std::span<const scope> scopes);

}  // namespace troupe::grammar

#pragma once

#include <cstdint>

#include <troupe/discovery/format.hpp>

// What random_formats.cpp and wild_formats.cpp have in common. `Source` is a random number
// generator, or a function that returns the next number.

namespace troupe::parser {

/// A random number below `bound`, which must be small.
template <class Source>
[[nodiscard]] std::uint32_t below(Source& random, std::uint64_t bound) {
  return static_cast<std::uint32_t>(random() % bound);
}

/// A keyword with any source and small numbers.
template <class Source>
[[nodiscard]] keyword random_keyword(Source& random) {
  keyword result;
  result.from = static_cast<keyword::source>(below(random, 5));
  result.offset = below(random, 4);
  result.width = below(random, 4) + 1;
  return result;
}

}  // namespace troupe::parser

#pragma once

#include <cstdint>

#include <troupe/discovery/work.hpp>

namespace troupe::grammar {

/// How much of the messages each step of inference looks at. docs/design/format-inference.md has the time, memory
/// and accuracy that follow from it.
struct effort_limits {
  std::uint32_t sample_messages = 0;  // for everything that follows
  std::uint32_t sample_bytes = 0;
  std::uint32_t ngram_messages = 0;
  std::uint32_t frame_messages = 0;  // for the statistics of the first columns of all types
  std::uint32_t frame_columns = 0;   // in which keywords and the header are looked for, at most 48
  std::uint32_t keyword_messages = 0;
  std::uint32_t keywords = 0;
  std::uint32_t type_messages = 0;  // from which the body of one type is built
  std::uint32_t cut_scopes = 0;     // for one run of columns
  std::uint32_t columns = 0;        // that are cut into fields, in all types together
};

[[nodiscard]] effort_limits limits_of(quality_mode effort);

}  // namespace troupe::grammar

#pragma once

#include <cstdint>
#include <map>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Counts the sizes and last bytes of messages, one message at a time, in bounded memory.
class message_ends_counter {
 public:
  void add(bytes_view bytes);
  [[nodiscard]] message_ends summary() const;

 private:
  std::uint64_t seen_ = 0;
  std::uint64_t only_text_ = 0;
  std::map<std::uint32_t, std::uint64_t> last_byte_;  // by `packed_tail`
  std::map<std::uint32_t, std::uint64_t> last_two_;
  std::map<std::uint32_t, std::uint64_t> sizes_;
  known_size min_size_;
  known_size max_size_;
  std::uint32_t step_ = 0;  // greatest common divisor of the differences between sizes
};

}  // namespace troupe::grammar

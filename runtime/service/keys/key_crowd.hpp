#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <map>
#include <string>

namespace troupe::detail {

/// A moving average that one slow turn does not raise.
struct usual_turn_time {
  duration mean{0};
  duration last{0};

  void record(duration sample) noexcept {
    mean += (std::min(sample, last) - mean) / 4;
    last = sample;
  }
};

/// Counts the calls in the mailbox of one key.
struct key_crowd {
  std::size_t calls = 0;
  std::size_t outside = 0;
  std::size_t admitted = 0;
  std::size_t awaited = 0;                       // by other keys
  std::map<std::string, std::size_t> by_caller;  // those that may be shed
  time_point overloaded_until;
};

}  // namespace troupe::detail

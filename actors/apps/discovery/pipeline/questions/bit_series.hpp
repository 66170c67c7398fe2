#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/value_series.hpp"
#include "actors/apps/discovery/pipeline/signals/bit_signal.hpp"

namespace troupe::questions {

/// Messages of one size in which a number may stand at any bit: those of a CAN identifier or of a message
/// type, or one page of them. It refers to the bytes of the traffic.
struct bit_series {
  std::string type = {};  // empty if it has all types
  bool can_be_hinted = true;
  std::vector<value_series::occurrence> messages = {};  // in the order of time; never empty
  std::vector<signals::payload> payloads = {};          // of these messages
  std::vector<signals::bit_signal> inferred = {};
  signals::bit_set varying = {};
  std::optional<std::uint32_t> page = {};
  std::optional<signals::bit_signal> multiplexer = {};  // if there is a page
};

[[nodiscard]] std::vector<bit_series> bit_series_of(const traffic_group& group,
                                                    const parsed_traffic& traffic);

/// Returns a number of about 8 bits below each bit that varies, in both byte orders, with and without a sign.
[[nodiscard]] std::vector<signals::bit_signal> tops_of(const bit_series& series);

/// Returns the other numbers of up to 32 bits with the same highest bit whose lowest bit varies.
[[nodiscard]] std::vector<signals::bit_signal> other_lengths(const bit_series& series,
                                                             const signals::bit_signal& top);

}  // namespace troupe::questions

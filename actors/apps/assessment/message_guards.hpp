#pragma once

#include <troupe/discovery/traffic.hpp>

#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// What the messages of an undocumented protocol carry that could protect them.
struct message_guards {
  std::size_t distinct = 0;  // different messages
  // The longest row of bytes that look random in some type, without checksums. It may be a tag, a nonce or
  // ciphertext.
  std::size_t noise_bytes = 0;
  bool has_counter = false;         // or a clock
  const field* checksum = nullptr;  // in the format
  std::vector<std::uint64_t> packets = {};
  std::vector<std::uint64_t> checksum_packets = {};
};

/// `sample` has the indexes of different messages, in order.
[[nodiscard]] message_guards find_guards(const traffic_group& group,
                                         std::span<const std::uint32_t> sample,
                                         const format& inferred);

/// Reports on integrity and replay. Whatever could be a protection leaves its check not assessed.
void assess_guards(const message_guards& guards, group_assessment& report);

}  // namespace troupe::assessment

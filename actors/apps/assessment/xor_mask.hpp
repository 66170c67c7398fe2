#pragma once

#include <troupe/discovery/traffic.hpp>

#include <optional>

namespace troupe::assessment {

/// A short key that is repeated over each message, and is the same in all of them.
struct xor_mask {
  std::size_t begin = 0;  // the offset of the key's first byte
  std::string key = {};
  bool reveals_text = false;  // Otherwise it is a guess: a row of equal values looks the same.
};

/// Text shows its mask by becoming readable, and binary data shows it where it has zeros.
[[nodiscard]] std::optional<xor_mask> find_xor_mask(const traffic_group& group);

[[nodiscard]] traffic_group without_mask(traffic_group group, const xor_mask& mask);

}  // namespace troupe::assessment

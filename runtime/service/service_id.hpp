#pragma once

#include <troupe/support/mix.hpp>

#include <cstdint>
#include <string_view>

namespace troupe::detail {

/// Stands for the service at this path in `call_origin::waiting`. It is never 0, and the same in each process.
[[nodiscard]] constexpr std::uint32_t service_id(std::string_view path) noexcept {
  std::uint64_t hash = 0;
  for (const char letter : path) hash = mix(hash, static_cast<unsigned char>(letter));
  return static_cast<std::uint32_t>(hash) | 1U;
}

}  // namespace troupe::detail

#pragma once

#include <atomic>
#include <cstddef>

namespace troupe::detail {

/// What each call of a node would write is kept this many times, each in a cache line of its own.
inline constexpr std::size_t thread_stripes = 32;
inline constexpr std::size_t cache_line_bytes = 64;

/// The stripe of the calling thread. Threads get them in turn, so several may have the same.
[[nodiscard]] inline std::size_t thread_stripe() noexcept {
  static constinit std::atomic<std::size_t> threads = 0;
  static constinit thread_local std::size_t stripe = thread_stripes;
  if (stripe == thread_stripes) stripe = threads++ % thread_stripes;
  return stripe;
}

}  // namespace troupe::detail

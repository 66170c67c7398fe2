#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::detail {

/// A thread that the actors of a node share. Its scheduler sets this once.
struct pool_thread {
  static constexpr std::size_t none = SIZE_MAX;

  const void* system = nullptr;  // the `caf::actor_system`
  std::size_t index = none;      // below the number of its threads
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
[[gnu::tls_model("local-dynamic")]] inline constinit thread_local pool_thread this_pool_thread;

/// Returns `pool_thread::none` unless the caller is a thread of this system. A simulation has none.
[[nodiscard]] inline std::size_t pool_thread_index(const void* system) noexcept {
  return this_pool_thread.system == system ? this_pool_thread.index : pool_thread::none;
}

}  // namespace troupe::detail

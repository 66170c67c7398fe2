#pragma once

#include <functional>
#include <optional>

#include "actors/cluster/cluster_context.hpp"

namespace troupe::cluster {

/// See `keyed_options`.
struct key_limits {
  std::uint32_t max_keys = 100'000;
  duration idle_time{0};  // A key without requests is dropped after this time; 0 means never.
  std::uint32_t max_timers = 100;
  std::uint32_t max_outbox = 100;
  std::uint32_t max_backlog = 1'000'000;
  std::uint32_t max_sends_in_row = 64;
  std::optional<duration> give_up_after = {};
  bool pipelined_commits = false;
  std::uint64_t max_remembered_bytes = 16ULL << 30U;
  // For a call that fails without reaching the service.
  std::function<void()> count_rejection = [] {};
  // For a caller whose handler has succeeded, but whose change cannot be kept now.
  std::function<void(errc)> count_refusal = [](errc) {};
};

/// Returns `too_large` unless the state fits into half a message, together with `other_bytes`.
[[nodiscard]] error check_state_size(const key_state& state, std::size_t other_bytes,
                                     const cluster_section& settings);

}  // namespace troupe::cluster

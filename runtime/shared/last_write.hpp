#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/module/thread_clock.hpp>
#include <troupe/support/awaited_value.hpp>

#include <algorithm>
#include <chrono>
#include <functional>

namespace troupe::detail {

/// For what a stopping module has accepted and not yet stored. Calls `write` once, and again while the store
/// is away and `drain_end` has not come. Returns the last error. Blocks.
[[nodiscard]] inline error write_within_drain(const thread_clock& clock, time_point drain_end,
                                              const std::function<error()>& write) {
  constexpr duration pause = std::chrono::milliseconds(200);
  for (;;) {
    error problem = write();
    const time_point now = clock.now();
    const bool may_pass = problem.code == errc::unavailable || problem.code == errc::overloaded ||
                          problem.code == errc::deadline_exceeded;
    if (!may_pass || now >= drain_end || !clock.may_wait()) return problem;
    static_cast<void>(awaited_value<bool>().wait_until(
        clock.prepare_wait([] { return false; }, std::min(now + pause, drain_end))));
  }
}

}  // namespace troupe::detail

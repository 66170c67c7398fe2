#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::supervision {

/// Which children are restarted after one of them has ended, as in Erlang/OTP.
enum class strategy : std::uint8_t {
  one_for_one,        // only the child that ended
  one_for_all,        // all children
  rest_for_one,       // the child that ended and all that were started after it
  simple_one_for_one  // only the child that ended; children are added and removed at run time
};

/// Whether the end of one child also restarts others.
[[nodiscard]] constexpr bool restarts_group(strategy restart_strategy) noexcept {
  return restart_strategy == strategy::one_for_all || restart_strategy == strategy::rest_for_one;
}

enum class restart_type : std::uint8_t {
  permanent,  // always restarted
  transient,  // restarted after an abnormal end only
  temporary   // never restarted
};

/// Whether a supervisor ends after any, or after all, of its significant children have ended.
enum class auto_shutdown : std::uint8_t { never, any, all };

/// How a child ended. `shutdown` means that it was asked to stop or gave up in an orderly way.
enum class exit_kind : std::uint8_t { normal, shutdown, abnormal, killed };

/// The pause before the n-th consecutive restart: min(base * 2^(n-1), max) * U(0.8, 1.2).
struct backoff {
  duration base{0};  // 0 restarts at once
  duration max = std::chrono::seconds(10);
  // A child that has run for this long counts as stable: n starts from 1 again.
  duration reset_after = std::chrono::seconds(30);
  // The shortest pause after a start that failed. A spawn function that always throws would
  // otherwise keep its supervisor busy.
  duration after_failed_start{0};

  /// The pause before the restart with this number (from 1). `jitter` is a random number from
  /// U(0, 1).
  [[nodiscard]] duration pause(std::uint32_t consecutive_restarts, double jitter) const noexcept;
};

/// The rules for one child.
struct child_spec {
  std::string id;  // unique below its supervisor, not empty, without '/'
  restart_type restart = restart_type::permanent;
  bool significant = false;  // allowed for transient and temporary children only
  bool is_supervisor = false;
  // How long an orderly stop may take before the child is killed. `nullopt` sets no limit, which is
  // meant for supervisors.
  std::optional<duration> shutdown_time = std::chrono::seconds(5);
  backoff restart_backoff = {};
};

/// The rules for one supervisor. It gives up when a restart exceeds `max_restarts` within the last
/// `period`.
struct supervisor_spec {
  strategy restart_strategy = strategy::one_for_one;
  std::uint32_t max_restarts = 5;
  duration period = std::chrono::seconds(30);
  auto_shutdown shutdown_on = auto_shutdown::never;
};

/// Returns `bad_config` with a text that names the child if the rules contradict each other, and no
/// error if they are valid.
[[nodiscard]] error check(const supervisor_spec& rules, const std::vector<child_spec>& children);

/// Derives the seed of the child at `path` from the root seed. It is the same on every machine.
[[nodiscard]] std::uint64_t seed_for(std::uint64_t root, std::string_view path) noexcept;

}  // namespace troupe::supervision

#pragma once

// Checks that concurrent calls behaved as if each took effect at one moment between its start and its response.
// Link troupe::simulation. docs/guides/general-rules.md has an example with a cluster.
//
//   troupe::call_history history;
//   const auto call = history.begin("account 7", "add", "5");   // before the request is sent
//   history.complete(call, "12");                               // after the response has arrived
//   const auto report = history.check(troupe::counter_model());
//   EXPECT_TRUE(report.passed()) << report;

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// What one key does if its calls come one at a time. States, arguments and responses are text. Every model also has
/// the operation "read", which responds with the whole state.
struct sequential_model {
  std::string initial_state;
  /// Changes the state and returns the response. The same arguments must give the same result.
  std::function<std::string(std::string& state, std::string_view operation,
                            std::string_view argument)>
      apply;
  /// Optional, for a shorter search. It may return false only if no operations lead from `state` to `later_state`.
  std::function<bool(std::string_view state, std::string_view later_state)> may_become = {};
};

// These three throw std::invalid_argument for any other operation.

/// "write" replaces the state by its argument, and responds with "".
[[nodiscard]] sequential_model register_model(std::string initial_value = "");
/// "add" adds its argument, a decimal integer of 64 bits, and responds with the sum. The counter begins at 0.
[[nodiscard]] sequential_model counter_model();
/// "append" adds its argument, which is not empty and has no comma, and responds with "". A state is like "a,b,c".
[[nodiscard]] sequential_model list_model();

/// The search for one key ends as inconclusive beyond either of these.
struct history_limits {
  std::uint64_t max_steps = 20'000'000;             // operations tried, and positions compared
  std::size_t max_bytes = std::size_t{256} << 20U;  // of remembered positions, roughly
};

/// One call. `begun` and `ended` number the events of its history, from 1.
struct recorded_call {
  std::string key;
  std::string operation;
  std::string argument;
  std::uint64_t begun = 0;
  std::uint64_t ended = 0;                   // 0 if its outcome is unknown
  std::optional<std::string> response = {};  // `nullopt` matches any response
  bool is_optional = false;  // In an excerpt: it overlaps an edge, so its effect may lie outside.
};

enum class history_verdict : std::uint8_t { linearizable, violated, inconclusive };

struct history_report {
  history_verdict verdict = history_verdict::inconclusive;
  std::string summary = {};  // for people
  // For a violation: calls of one key that no order explains, and the state from which they begin.
  std::string state = {};
  std::vector<recorded_call> excerpt = {};

  [[nodiscard]] bool passed() const noexcept { return verdict == history_verdict::linearizable; }
  /// A page that draws the excerpt, and loads nothing from the network.
  [[nodiscard]] std::string html() const;
};

std::ostream& operator<<(std::ostream& out, const history_report& report);

/// Records calls in the order in which its functions are called, so it needs no clock. All of them are thread-safe.
///
/// A call that is neither completed nor rejected has an unknown outcome, as after a timeout: it may take effect once,
/// at any later time, or never.
class call_history {
 public:
  /// Call it before the request is sent. Returns the number of the call.
  [[nodiscard]] std::size_t begin(std::string key, std::string operation,
                                  std::string argument = "");

  // These two throw std::logic_error unless the call has begun and not ended.

  /// The call has taken effect. Without a `response`, any is right; a read needs one.
  void complete(std::size_t call, std::optional<std::string> response = {});
  /// The call certainly had no effect, and will have none.
  void reject(std::size_t call);

  /// Checks each key by itself, and reports the first one with a violation. A history without a completed call is
  /// inconclusive. Exceptions of the model pass through.
  [[nodiscard]] history_report check(const sequential_model& model,
                                     const history_limits& limits = {}) const;

 private:
  std::optional<recorded_call>& open_call(std::size_t call);

  mutable std::mutex lock_;
  std::vector<std::optional<recorded_call>> calls_;  // `nullopt` if rejected
  std::uint64_t events_ = 0;
};

}  // namespace troupe

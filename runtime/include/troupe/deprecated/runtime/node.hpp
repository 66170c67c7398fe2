#pragma once

// Deprecated: "runtime/node.hpp" for programs of release 0.1.0. Use <troupe/discovery.hpp> instead;
// docs/upgrading.md has the new names.
//
// `troupe::node` and `troupe::discovery_outcome` now mean something else, so behind this header `troupe`
// is a macro for a namespace that has the old meanings and sees everything else. Include other headers of
// Troupe before this one, and write `troupe::node` rather than `using namespace troupe`.

#include <troupe/discovery.hpp>
#include <troupe/load_options.hpp>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace troupe::v0_1 {

using namespace ::troupe;  // NOLINT(google-build-using-namespace): see above

struct failure {
  errc code = errc::none;
  std::string what;
  duration retry_after{0};

  [[nodiscard]] explicit operator bool() const noexcept { return code != errc::none; }
  friend bool operator==(const failure&, const failure&) = default;
};

using discovery_outcome = std::variant<discovery_result_ptr, failure>;

[[nodiscard]] inline failure failure_of(const error& problem) {
  return {problem.code, problem.text, problem.retry_after};
}

[[nodiscard]] inline discovery_outcome outcome_of(const ::troupe::discovery_outcome& outcome) {
  if (outcome) return *outcome;
  return failure_of(outcome.error());
}

class pending_answer {
 public:
  explicit pending_answer(::troupe::pending_answer answer) : answer_(std::move(answer)) {}

  [[nodiscard]] time_point deadline() const noexcept { return answer_.deadline(); }
  [[nodiscard]] bool ready() const { return answer_.ready(); }
  [[nodiscard]] discovery_outcome wait() const { return outcome_of(answer_.wait()); }
  [[nodiscard]] std::optional<discovery_outcome> wait_until(time_point until) const {
    const auto outcome = answer_.wait_until(until);
    return outcome ? std::optional(outcome_of(*outcome)) : std::nullopt;
  }

 private:
  ::troupe::pending_answer answer_;
};

class node : public discovery_node {
 public:
  using discovery_node::discovery_node;

  [[nodiscard]] pending_answer discover(discovery_request request) {
    return pending_answer(discovery_node::discover(std::move(request)));
  }
  void discover(discovery_request request, std::function<void(discovery_outcome)> done) {
    discovery_node::discover(std::move(request), [done = std::move(done)](const auto& outcome) {
      done(outcome_of(outcome));
    });
  }
  failure order_breaker(std::string_view dependency, breaker_order order) {
    return failure_of(discovery_node::order_breaker(dependency, order));
  }
};

}  // namespace troupe::v0_1

#define troupe troupe::v0_1  // NOLINT(readability-identifier-naming): see above

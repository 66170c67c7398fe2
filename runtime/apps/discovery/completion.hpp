#pragma once

#include <troupe/discovery.hpp>
#include <troupe/module/caf.hpp>

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

namespace troupe::detail {

/// Answers one caller outside the actor system exactly once. Only the first `deliver` has an
/// effect, and the destructor answers with `unavailable` if there was none. Thread-safe.
class completion {
 public:
  explicit completion(std::function<void(discovery_outcome)> done) : done_(std::move(done)) {}
  completion(const completion&) = delete;
  completion& operator=(const completion&) = delete;
  ~completion() {
    if (!delivered_) deliver(error{errc::unavailable, lost});
  }

  /// The text of the destructor's error. No actor has counted a request that gets it.
  static constexpr const char* lost = "the request was lost, because the ingress has ended";

  void deliver(discovery_outcome outcome) {
    if (!delivered_.exchange(true)) done_(std::move(outcome));
  }

 private:
  std::function<void(discovery_outcome)> done_;
  std::atomic<bool> delivered_ = false;
};

/// Adapts a `completion` to the promise that `open_requests` needs.
struct completion_promise {
  std::shared_ptr<completion> caller;

  void deliver(discovery_result_ptr result) { caller->deliver(std::move(result)); }
  void deliver(const caf::error& error) { caller->deliver(to_error(error)); }
};

}  // namespace troupe::detail

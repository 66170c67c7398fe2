#pragma once

#include <troupe/group.hpp>
#include <troupe/module/node_history.hpp>

#include <atomic>
#include <memory>

#include "runtime/node/fatal_mark.hpp"
#include "runtime/service/calls/service_job.hpp"

// What services know of the quarantine of a cluster (docs/decisions/0060-quarantine-of-fatal-requests.md).

namespace troupe::detail {

/// Keeps the requests that have ended processes from the handlers of one version of a service. Thread-safe.
class request_screen : public interface {
 public:
  /// While it is false, `check` would admit every request without a mark.
  [[nodiscard]] virtual const std::atomic<bool>& is_active() const = 0;
  /// Returns the error for a request that must not run.
  /// A request that a chaos test has poisoned differs from others with the same content. Throws what the
  /// program's `to_proto` throws.
  [[nodiscard]] virtual result<fatal_mark> check(const service_job& job,
                                                 bool has_injected_poison) const = 0;
  /// Does for a simulated node what a fatal signal on this thread does for a real one.
  virtual void simulate_fatal_signal() const = 0;
};

/// While it exists, a fatal signal on this thread is blamed on the marked request.
struct marked_scope {
  marked_scope(const request_screen* screen, const fatal_mark& mark) noexcept {
    screen_of_thread = screen;
    mark_of_thread = mark;
  }
  ~marked_scope() {
    screen_of_thread = nullptr;
    mark_of_thread = {};
  }
  marked_scope(const marked_scope&) = delete;
  marked_scope& operator=(const marked_scope&) = delete;

  static inline thread_local const request_screen* screen_of_thread = nullptr;
};

class quarantine_list : public interface {
 public:
  [[nodiscard]] virtual std::shared_ptr<const request_screen> screen_for(const code_site& site,
                                                                         const codec& request) = 0;
};

}  // namespace troupe::detail

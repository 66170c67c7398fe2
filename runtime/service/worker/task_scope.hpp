#pragma once

#include <troupe/worker.hpp>

#include <cstdint>
#include <memory>

namespace troupe::detail {

class lane_turn;
class own_service;
class service_host;

/// The scope of a handler on a node, as its coroutines know it.
class task_scope : public worker_scope {
 public:
  using worker_scope::worker_scope;

  [[nodiscard]] virtual service_host& host() const = 0;
  [[nodiscard]] task_scope* as_task_scope() noexcept final { return this; }

  bool has_failed_task = false;   // The exception that is on its way has ended a coroutine.
  bool has_local_keys = false;    // Its service has entities that stay on this node.
  lane_turn* own_turn = nullptr;  // if it is the scope of one
  std::shared_ptr<const own_service> self;
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
  [[gnu::tls_model("local-dynamic")]] static inline constinit thread_local task_scope* of_thread =
      nullptr;  // whose handler it runs
};

/// Null if no node has made the context, as in the process of an isolated worker.
[[nodiscard]] inline task_scope* scope_of(const call_context& context) noexcept {
  return context.scope() ? context.scope()->as_task_scope() : nullptr;
}

}  // namespace troupe::detail

#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/module/node_lifecycle.hpp>
#include <troupe/module/thread_clock.hpp>

#include <memory>

namespace troupe {

/// How threads outside of a node reach its actors.
class running_actors : public interface {
 public:
  /// Gives the permits. Thread-safe.
  [[nodiscard]] virtual const node_lifecycle& lifecycle() const noexcept = 0;
  /// Threads other than the one that stops the node need a permit of `lifecycle` to use it.
  [[nodiscard]] virtual caf::actor_system& system() const noexcept = 0;
  /// The clock for these threads. Thread-safe, and never null.
  [[nodiscard]] virtual const std::shared_ptr<const thread_clock>& clock() const noexcept = 0;
  /// Whether the tree was spawned and has not given up. Only for the thread that stops the node.
  [[nodiscard]] virtual bool is_running() const noexcept = 0;
};

}  // namespace troupe

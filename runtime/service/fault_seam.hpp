#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

namespace troupe::detail {

/// Faults act on messages. So a router or a worker whose handle was replaced (`tree_environment::decorate`)
/// gets its calls as messages, unless that handle is of this class and can do without.
class fault_seam : public interface {
 public:
  [[nodiscard]] virtual bool needs_messages() const = 0;
};

[[nodiscard]] inline bool needs_messages(const caf::actor& decorated) {
  const auto* seam =
      dynamic_cast<const fault_seam*>(caf::actor_cast<caf::abstract_actor*>(decorated));
  return seam == nullptr || seam->needs_messages();
}

}  // namespace troupe::detail

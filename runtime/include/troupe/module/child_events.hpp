#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/module/placement.hpp>

#include <string>

namespace troupe {

/// A child of a supervisor has started. The supervisor sends this to all its listeners, and to a
/// new listener at once for each child that already runs.
///
/// Listeners compare path and incarnation, never handles: messages about incarnation n may arrive
/// after incarnation n + 1 has started.
struct child_up {
  std::string path;
  incarnation_id incarnation;
  placement runs_on = placement::none;
  caf::actor handle;
};

/// An incarnation of a child has ended. `will_restart` means that another one will be started.
struct child_down {
  std::string path;
  incarnation_id incarnation;
  error reason;
  bool will_restart = false;
};

/// The supervisor at `path` gave up or was stopped. None of its children will be started again.
struct children_gone {
  std::string path;
};

/// An actor that follows the children of a supervisor, such as a router.
using child_listener = caf::typed_actor<caf::reacts_to<child_up>, caf::reacts_to<child_down>,
                                        caf::reacts_to<children_gone>>;

/// Asks a supervisor to send `listener` the messages above, until the listener ends.
struct subscribe {
  child_listener listener;
};

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::child_up)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::child_down)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::children_gone)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::subscribe)

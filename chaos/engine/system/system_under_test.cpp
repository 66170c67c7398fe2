#include "chaos/engine/system/system_under_test.hpp"

#include "chaos/engine/system/message_controls.hpp"

namespace troupe::chaos {

namespace {

// The controls of what a system does not support. They have no state.
template <class Controls>
Controls& unsupported() {
  static Controls controls;
  return controls;
}

}  // namespace

clock_controls& node_controls::clock() { return unsupported<clock_controls>(); }

disk_controls& node_controls::disk() { return unsupported<disk_controls>(); }

actor_controls& system_under_test::actors() { return unsupported<actor_controls>(); }

store_controls& system_under_test::store() { return unsupported<store_controls>(); }

database_controls& system_under_test::database() { return unsupported<database_controls>(); }

machine_controls& system_under_test::machine() { return unsupported<machine_controls>(); }

const message_controls& system_under_test::messages() const {
  return unsupported<message_controls>();
}

}  // namespace troupe::chaos

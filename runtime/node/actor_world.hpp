#pragma once

#include <troupe/module/caf.hpp>
#include <troupe/options.hpp>

#include <caf/logger.hpp>

namespace troupe::detail {

/// Loads further modules of CAF. May be empty.
using system_extension = std::function<void(caf::actor_system_config&)>;

/// The configuration of the actor system. It is set in code only and never read from a file in the
/// working directory.
class system_config : public caf::actor_system_config {
 public:
  explicit system_config(const node_section& settings, const system_extension& extend = {});
};

/// Must exist while a thread outside the actor system spawns actors or sends requests. CAF leaves a
/// reference to the system's logger in such a thread, and the destructor of the system would wait
/// for it forever. This guard removes the reference.
class foreign_thread_guard {
 public:
  foreign_thread_guard() = default;
  foreign_thread_guard(const foreign_thread_guard&) = delete;
  foreign_thread_guard& operator=(const foreign_thread_guard&) = delete;
  ~foreign_thread_guard() { caf::logger::set_current_actor_system(nullptr); }
};

/// An actor system and its configuration. The destructor waits for every actor.
struct actor_world {
  explicit actor_world(const node_section& settings, const system_extension& extend = {})
      : config(settings, extend), system(config) {}

  std::shared_ptr<const void> used_by_actors;  // is destroyed after the last actor
  system_config config;
  caf::actor_system system;
};

}  // namespace troupe::detail

#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

// The start, the failures and the end of an actor. Programs include <troupe/actors.hpp>.

namespace troupe {

enum class end_reason : std::uint8_t {
  finished,      // It has called `erase`.
  stopped,       // by `actor_ref::stop`
  expired,       // It was idle for `idle_time`.
  failed,        // It has thrown or could not begin, or a child has failed it.
  parent_ended,  // or was restarted
  link_ended,    // see `actor_ref::link`
  node_gone,     // Its node has stopped or was declared down, or its service was removed.
  absent         // It did not exist when the watch began.
};

[[nodiscard]] std::string_view to_string(end_reason reason) noexcept;

/// Why an actor has a new object.
enum class start_reason : std::uint8_t {
  created,   // The actor had no state.
  loaded,    // Its state has come from the store.
  moved,     // Its state has come from another node.
  restarted  // Its previous object on this node has failed, or was of another version.
};

[[nodiscard]] std::string_view to_string(start_reason reason) noexcept;

/// A class with `requests` has a start hook if it has this operator, which is not among its `requests`:
///
///   troupe::task<void> operator()(const troupe::actor_start&, troupe::call_context&);
///
/// It runs for each new object of the actor, and the messages wait for it. An exception is a failure of the actor, and so is
/// an error if it returns `task<success>`. Without `save`, it may return `void` instead.
struct actor_start {
  std::uint64_t restarts = 0;  // by its `failure_policy`
  start_reason reason = start_reason::created;
};

/// Likewise for the end hook. It runs once for each object that has started: after its children have ended, and before it is
/// destroyed and its watchers are notified. Its exception is only logged. If a key with `save` erases itself, it is a part
/// of that request instead.
struct actor_end {
  end_reason reason = end_reason::finished;
  error problem = {};         // for `failed` and `link_ended`
  bool will_restart = false;  // unless it is stopped during its pause, which runs no further hook
};

namespace detail {

/// The Protobuf message `troupe.ActorDown`, whose fields 1 to 4 are these texts.
struct down_message {
  std::string key = {};
  std::string reason = {};
  std::string error_code = {};
  std::string error_text = {};

  // NOLINTBEGIN(readability-identifier-naming): see `protobuf_message`
  [[nodiscard]] std::string SerializeAsString() const;
  [[nodiscard]] bool ParseFromString(const std::string& encoded);
  [[nodiscard]] static std::string GetTypeName() { return "troupe.ActorDown"; }
  // NOLINTEND(readability-identifier-naming)
};

}  // namespace detail

/// What `actor_ref::monitor` reports. It is `serializable`, so a class of a cluster can have it among its `requests`.
struct actor_down {
  std::string key;
  end_reason reason = end_reason::finished;
  error problem = {};  // for `failed` and `link_ended`

  [[nodiscard]] detail::down_message to_proto() const;
  [[nodiscard]] static actor_down from_proto(const detail::down_message& message);
};

enum class failure_action : std::uint8_t {
  restart,  // It keeps its handle and its mailbox. Beyond `max_restarts` it ends.
  end,
  fail_parent  // It ends, and the policy of its parent decides about that one.
};

/// What an exception does to an actor without `save`. Its class declares it as
///
///   static constexpr troupe::failure_policy on_failure{.action = troupe::failure_action::end};
///
/// Spawned actors, and named keys with a start hook, have these defaults otherwise.
struct failure_policy {
  failure_action action = failure_action::restart;
  std::uint32_t max_restarts = 5;  // within `period`
  duration period = std::chrono::seconds(30);
  // Before the first restart. It doubles with each further one, until the actor has run for `period`.
  duration pause = std::chrono::milliseconds(10);
  duration max_pause = std::chrono::seconds(10);
};

}  // namespace troupe

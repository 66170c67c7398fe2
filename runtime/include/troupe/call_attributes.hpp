#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace troupe {

/// Decides whose calls are rejected first under overload: by the admission of a service, and when
/// too many are open between nodes.
enum class call_priority : std::uint8_t { background, normal, urgent };

inline constexpr std::size_t max_caller_bytes = 256;
inline constexpr std::size_t max_routing_key_bytes = 512;

/// What a call carries besides its request, its deadline and its ids. It passes on to the calls
/// that a worker makes with its `call_context`, and to other nodes. A call with a longer text than
/// allowed gets `too_large`.
struct call_attributes {
  // On whose behalf the call is made. Rate limits count by this name. If it is empty, nested calls
  // get the path of the service that makes them.
  std::string caller = {};
  // Marks calls that belong together, such as those of one user. Empty means none.
  std::string routing_key = {};
  call_priority priority = call_priority::normal;

  friend bool operator==(const call_attributes&, const call_attributes&) = default;
};

namespace detail {

/// Null stands for the defaults, so that a call without attributes allocates nothing for them.
using shared_attributes = std::shared_ptr<const call_attributes>;

[[nodiscard]] inline const call_attributes& or_defaults(const shared_attributes& attributes) {
  static const call_attributes defaults;
  return attributes ? *attributes : defaults;
}

/// Returns `own`, with the members of `inherited` for those that have their defaults.
[[nodiscard]] inline shared_attributes merged(const shared_attributes& own,
                                              const shared_attributes& inherited) {
  if (!own || !inherited) return own ? own : inherited;
  const bool takes_caller = own->caller.empty() && !inherited->caller.empty();
  const bool takes_key = own->routing_key.empty() && !inherited->routing_key.empty();
  const bool takes_priority =
      own->priority == call_priority::normal && inherited->priority != call_priority::normal;
  if (!takes_caller && !takes_key && !takes_priority) return own;
  return std::make_shared<const call_attributes>(
      call_attributes{.caller = (takes_caller ? inherited : own)->caller,
                      .routing_key = (takes_key ? inherited : own)->routing_key,
                      .priority = (takes_priority ? inherited : own)->priority});
}

}  // namespace detail
}  // namespace troupe

#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/module/caf.hpp>

#include <cstdint>
#include <optional>

namespace troupe {

enum class stage_id : std::uint8_t;

/// The state of a stage's breaker, sent to its watchers.
struct breaker_update {
  stage_id stage = {};
  breaker_view view;
};

using breaker_watcher = caf::typed_actor<caf::reacts_to<breaker_update>>;

/// Asks a breaker to send its state to `watcher` at once and after every change, until the watcher
/// ends. The breaker then takes back the permits that the watcher still holds.
struct watch_breaker {
  breaker_watcher watcher;
};

/// Asks for a permit to call although the breaker is not closed.
struct permit_request {
  time_point deadline = time_point::max();  // deadline of the call
};

struct permit_response {
  std::optional<breaker_permit> granted;
  duration retry_after{0};  // if there is no permit
};

/// Asks a breaker for its status.
struct breaker_query {};

using breaker_actor = caf::typed_actor<
    caf::reacts_to<watch_breaker>, caf::replies_to<permit_request>::with<permit_response>,
    caf::reacts_to<call_samples>, caf::reacts_to<permit_return>,
    caf::replies_to<breaker_query>::with<breaker_status>,
    caf::replies_to<breaker_order>::with<breaker_status>, caf::reacts_to<tick_atom>>;

/// Tells the receiver which actor is the breaker of a stage from now on.
struct breaker_route {
  stage_id stage = {};
  breaker_actor actor;
};

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::breaker_update)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch_breaker)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::permit_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::permit_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::call_samples)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::permit_return)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::breaker_order)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::breaker_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::breaker_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::breaker_route)

#pragma once

#include "runtime/drivers/cluster/key_runner.hpp"

namespace troupe::cluster {

/// A worker rejects a timer that an operator has dropped. The result makes a success of that, which changes nothing
/// but to delete the timer.
[[nodiscard]] inline local_services::callback ending_if_dropped(
    std::shared_ptr<const keyed_request> timer, local_services::callback done) {
  return [timer = std::move(timer), done = std::move(done)](wire::Reply reply, key_state next) {
    if (!timer->is_dropped) return done(std::move(reply), std::move(next));
    done({}, {.bytes = timer->state.bytes, .timers = timer->state.timers});
  };
}

}  // namespace troupe::cluster

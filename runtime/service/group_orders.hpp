#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/external_request.hpp>

#include <utility>
#include <vector>

#include "runtime/service/supervised_group.hpp"

// What the two files of `supervised_group` share.

namespace troupe::detail {

/// A member that gives up is started again after a growing pause, so that one broken member neither
/// keeps the node busy nor ends it.
[[nodiscard]] inline supervision::backoff member_backoff() {
  return {.base = std::chrono::milliseconds(100),
          .max = std::chrono::seconds(10),
          .after_failed_start = std::chrono::milliseconds(100)};
}

/// Throws std::invalid_argument if a member cannot have this name.
void check_member_name(const std::string& name);

/// Applies the keys `services.<name>.*`. Throws std::invalid_argument if a value is not allowed.
void apply_settings(const std::vector<service_setting>& settings, service_definition& definition);

/// Sends an order to a supervisor, and calls `done` with the error of its response. The caller holds a
/// permit of the host.
template <class Callback, class... Content>
void post_order(service_host& host, const caf::actor& actor, Callback done, Content... content) {
  if (!actor) return done(error{errc::unavailable, "its supervisor does not run"});
  const auto finish = [done = std::move(done)](caf::type_erased_tuple* response) {
    if (response == nullptr) return done(error{errc::unavailable, "its supervisor has ended"});
    const bool has_failed = response->match_elements<caf::error>();
    done(has_failed ? to_error(response->get_as<caf::error>(0)) : error{});
  };
  send_request(host.system(), actor, finish, std::move(content)...);
}

}  // namespace troupe::detail

#pragma once

#include <troupe/module/external_request.hpp>
#include <troupe/module/running_actors.hpp>
#include <troupe/result.hpp>
#include <troupe/support/awaited_value.hpp>

#include <chrono>
#include <memory>
#include <utility>

// Requests from threads outside the actor system that wait for the response.

namespace troupe {

/// How long such a thread waits for one answer.
inline constexpr duration query_timeout = std::chrono::seconds(1);

template <class Response>
using pending_response = std::shared_ptr<awaited_value<result<Response>>>;

/// Sends a request without waiting, so that several requests can wait together.
template <class Response, class Actor, class... Request>
[[nodiscard]] pending_response<Response> send_query(caf::actor_system& system, const Actor& actor,
                                                    const Request&... request) {
  auto pending = std::make_shared<awaited_value<result<Response>>>();
  send_request(
      system, caf::actor_cast<caf::actor>(actor),
      [pending](caf::type_erased_tuple* content) {
        if (content != nullptr && content->match_elements<Response>()) {
          pending->set(std::move(content->get_mutable_as<Response>(0)));
        } else if (content != nullptr && content->match_elements<caf::error>()) {
          pending->set(to_error(content->get_as<caf::error>(0)));
        } else {
          pending->set(error{errc::unavailable, "the actor has ended"});
        }
      },
      request...);
  return pending;
}

/// To be called once for each request.
template <class Response>
[[nodiscard]] result<Response> wait_for(const thread_clock& clock,
                                        const pending_response<Response>& pending,
                                        time_point until) {
  const auto blocks_until = clock.prepare_wait([&] { return pending->ready(); }, until);
  if (auto response = pending->take_until(blocks_until)) return *std::move(response);
  return error{errc::deadline_exceeded, "the actor does not respond"};
}

/// Sends a request and blocks until the response arrives or `timeout` has passed. The caller holds a permit.
template <class Response, class Actor, class... Request>
[[nodiscard]] result<Response> query(const running_actors& node, const Actor& actor,
                                     duration timeout, const Request&... request) {
  const auto until = node.clock()->now() + timeout;
  return wait_for(*node.clock(), send_query<Response>(node.system(), actor, request...), until);
}

}  // namespace troupe

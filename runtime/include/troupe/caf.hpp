#pragma once

// For programs that use the C++ Actor Framework (CAF 0.17) themselves: their own actors under the
// supervision of a node, and its services as actors. No other public header needs CAF.

#include <troupe/heir.hpp>
#include <troupe/node.hpp>

#include <caf/all.hpp>

#include <chrono>
#include <functional>
#include <stop_token>
#include <string>
#include <utility>

namespace troupe {

/// The actor system of a node or of a simulation. Valid until the node stops.
[[nodiscard]] caf::actor_system& actor_system_of(const group& members);

/// Converts an error so that CAF can send it, and back. CAF's own errors become the code that tells a
/// caller what to do: a receiver that has ended is `unavailable`, a timeout `deadline_exceeded`.
[[nodiscard]] caf::error to_caf_error(const error& reason);
[[nodiscard]] error to_error(const caf::error& reason);

/// After which ends of an actor its supervisor starts it again.
enum class restart_rule : std::uint8_t {
  always,
  after_failure,  // not after a normal end
  never
};

struct actor_options {
  restart_rule restart = restart_rule::always;
  duration pause{0};  // before a restart; it doubles with each further one
  duration max_pause = std::chrono::seconds(10);
  duration shutdown_time = std::chrono::seconds(5);  // to end in an orderly way; then it is killed
};

/// The arguments of a function that spawns one incarnation of an actor.
struct actor_context {
  caf::actor_system& system;
  std::string path;               // "services/sessions"
  std::uint64_t incarnation = 1;  // counts the starts
  std::uint64_t seed = 0;         // for random numbers; the same for each incarnation
  std::stop_token stop;           // signals that this incarnation must end
  heir_slot& heir;                // keeps state over restarts
};

/// Adds an actor to a group. `spawn` returns a new actor, now and after each end that `restart`
/// names. An exception in it is a failed start. See `group` for the errors.
///
/// The returned handle stays valid over restarts and works with `send` and `request`. While the actor
/// does not run, requests get `caf::sec::request_receiver_down`. Monitor the actor itself, not this
/// handle.
caf::actor add_actor(group& parent, const std::string& name,
                     std::function<caf::actor(actor_context&)> spawn,
                     const actor_options& options = actor_options());

namespace detail {

[[nodiscard]] result<caf::message> call_actor(const group& caller, const caf::actor& target,
                                              duration max_time, caf::message content);

/// Who waits for the response to a request.
struct waiting_sender {
  caf::strong_actor_ptr sender;
  caf::message_id id;

  /// Does nothing if the message was no request.
  void respond(caf::message response) const;
};

/// Creates a handle without an actor behind it: `receive` is called for each message, on the thread
/// of its sender.
[[nodiscard]] caf::strong_actor_ptr make_address(
    const service_client& client,
    std::function<void(const caf::type_erased_tuple& content, const waiting_sender& sender)>
        receive);

/// The time that requests of actors get, because CAF does not send their timeout.
[[nodiscard]] duration deadline_of(const service_client& client);

}  // namespace detail

/// Sends a request to an actor from a thread outside of the actor system, and blocks until the
/// response is there, for `max_time` at most:
///
///   troupe::result<int> sum = troupe::call_actor<int>(node, total, 1s, 5);
///
/// It also works in a simulation, which then runs until the response is there.
template <class Response, class... Content>
[[nodiscard]] result<Response> call_actor(const group& caller, const caf::actor& target,
                                          time_limit max_time, Content... content) {
  auto response =
      detail::call_actor(caller, target, max_time.value, caf::make_message(std::move(content)...));
  if (!response) return std::move(response).error();
  if (response->template match_elements<Response>()) return response->template get_as<Response>(0);
  return error{errc::internal, "the response of the actor has another type"};
}

template <class Request, class Response>
using service_actor = caf::typed_actor<typename caf::replies_to<Request>::template with<Response>>;

/// A service as an actor: `self->request(actor_of(prices), 50ms, order{...})`. The handle stays valid
/// over restarts of the service, until the node stops. CAF must know the types of the request and the
/// response (CAF_ALLOW_UNSAFE_MESSAGE_TYPE). Each request has `service_options::deadline`.
template <class Request, class Response>
[[nodiscard]] service_actor<Request, Response> actor_of(const service<Request, Response>& target) {
  const auto receive = [client = target.client(), attributes = target.attributes()](
                           const caf::type_erased_tuple& content,
                           const detail::waiting_sender& sender) {
    if (!content.match_elements<Request>()) {
      return sender.respond(caf::make_message(caf::make_error(caf::sec::unexpected_message)));
    }
    client->send({.content = detail::to_any<Request>(content.get_as<Request>(0)),
                  .deadline = client->now() + detail::deadline_of(*client),
                  .attributes = attributes},
                 [sender](detail::any_result response) {
                   auto value = detail::typed<Response>(std::move(response));
                   sender.respond(value ? caf::make_message(*std::move(value))
                                        : caf::make_message(to_caf_error(value.error())));
                 });
  };
  return caf::actor_cast<service_actor<Request, Response>>(
      detail::make_address(*target.client(), receive));
}

}  // namespace troupe

#pragma once

#include <troupe/module/caf.hpp>

#include <utility>

namespace troupe {

/// Responds to a request that no actor handles, for example because its receiver has ended. Does
/// nothing if the message is not a request.
template <class Response>
void respond_to(const caf::mailbox_element& request, const caf::strong_actor_ptr& responder,
                Response response) {
  if (!request.sender || !request.mid.is_request()) return;
  request.sender->enqueue(
      caf::make_mailbox_element(responder, request.mid.response_id(), {}, std::move(response)),
      nullptr);
}

}  // namespace troupe

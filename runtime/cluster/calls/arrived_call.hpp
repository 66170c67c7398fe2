#pragma once

#include "runtime/cluster/calls/local_service.hpp"
#include "runtime/cluster/transport/recycled.hpp"

namespace troupe::detail {
class entity_cell;
struct keyed_request;
class key_committer;
}  // namespace troupe::detail

namespace troupe::cluster {

/// A call to a stored key, and what becomes of it. Its functions are called on any thread.
struct stored_call : interface {
  /// Its handler has released the key. That may follow the reply.
  virtual void note_release() = 0;
  virtual void finish(wire::Reply&& reply) = 0;

  std::shared_ptr<const arriving_call> arrived;
  std::shared_ptr<detail::entity_cell> cell;
  std::shared_ptr<const detail::key_committer> committer;
  std::optional<key_state> turn;  // if it holds the key
};

struct call_for_mailbox {
  recycled<wire::Call> call;
  time_point deadline;
  std::stop_token cancel;
  std::shared_ptr<stored_call> stored = {};  // in place of `call`
};

/// Puts a call or a single send from another node into the mailbox of its key or spawned actor, behind those that the service
/// has got before. `done` is called on a thread of the pool. `slots` are those of which the call has one.
void call_mailbox(std::shared_ptr<const local_service> service,
                  std::shared_ptr<const call_slots> slots, call_for_mailbox&& arriving,
                  reply_callback done);
/// The same for a stored key, on a thread of the pool.
void begin_stored_call(std::shared_ptr<const local_service> service,
                       std::shared_ptr<const call_slots> slots, std::shared_ptr<stored_call> call);

/// Null unless it is such a call, and the request of another key waits for it.
[[nodiscard]] const wire::KeyHold* remote_waiter_of(const detail::keyed_request& request);

/// Whether a message has found that its node has lost the key or the service. Its sender must look for that again.
[[nodiscard]] inline bool has_lost_receiver(const error& problem) noexcept {
  return !problem.may_have_run && problem.cause == failure_cause::unknown &&
         (problem.code == errc::unavailable || problem.code == errc::stopping);
}

}  // namespace troupe::cluster

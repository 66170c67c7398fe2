#pragma once

#include <troupe/spare_memory.hpp>

#include <deque>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/calls/paused_keys.hpp"
#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/membership/service_directory.hpp"

namespace troupe::cluster {

/// Learns of the attempts of a call whose trace is recorded.
class attempt_observer : public interface {
 public:
  /// Returns the span of the attempt.
  [[nodiscard]] virtual std::uint64_t begin(const std::string& target, time_point now) = 0;
  /// Is not called for attempts that are under way when the call ends.
  virtual void end(std::uint64_t span, errc code, bool has_reply, time_point now) = 0;
  /// The call has ended. Nothing may follow.
  virtual void finish(errc code) = 0;
};

/// A `batched_send` that waits.
struct queued_send {
  std::string payload;
  std::uint64_t request_id = 0;
  std::uint64_t trace_high = 0;
  std::uint64_t trace_low = 0;
  std::unique_ptr<wire::TracePosition> position = {};
  std::shared_ptr<attempt_observer> observer = {};
  std::uint64_t span = 0;      // of its latest attempt
  bool was_lost = false;       // with a process or a commit, so it may have run
  std::uint64_t sequence = 0;  // under which a stored key may have it

  /// Begins the span of an attempt.
  [[nodiscard]] batched_send begin_attempt(const std::string& member, time_point now) {
    if (observer) {
      if (!position) position = std::make_unique<wire::TracePosition>();
      position->set_span(span = observer->begin(member, now));
    }
    return view();
  }
  [[nodiscard]] batched_send view() const {
    return {payload, request_id, trace_high, trace_low, position.get()};
  }
};

using send_queue = std::deque<queued_send, detail::spare_allocator<queued_send>>;

/// Sends that follow each other to one receiver, and differ only in their payloads and ids.
class send_group : public interface {
 public:
  [[nodiscard]] virtual send_queue& sends() = 0;
  /// Removes the first `count` sends, which have all ended in this way.
  virtual void end(std::size_t count, const error& problem) = 0;
};

struct call_request {
  wire::Call call;  // If it has a target, no other member is chosen.
  time_point deadline;
  reply_callback done;
  duration hedge_after{0};  // 0: no hedge
  // The budget for hedges has no reserve, so a node with few calls gets none from it.
  resilience::retry_budget::extra hedge_budget = resilience::retry_budget::extra::hedge;
  // The caller does the work itself if this node is the first choice, and gets `cancelled` then.
  bool cancels_if_local = false;
  bool has_one_attempt = false;  // It neither waits for a member nor is it repeated.
  bool may_be_relayed = true;
  bool runs_locally = false;   // This node has the service.
  bool prefers_local = false;  // This node has a free worker for it.
  bool spills = false;  // It would wait on this node, and leaves only for a member with room.
  bool uses_routing_key = false;  // as its key, if it has none and the service is keyed
  // The service on this node has rejected or failed it. That is the reply if no other member can take it.
  error local_rejection = {};
  std::stop_token cancel = {};  // It may be stopped only within `cluster_state::run`.
  std::shared_ptr<attempt_observer> observer = {};
  chunk_callback on_chunk = {};  // Its `taken` may be called only within `cluster_state::run`.
  std::uint64_t after_send = 0;  // Unless it is 0, the call waits for `resume` with this number.
  // The name and the node id of a member that may have run it in a batch or a stream.
  std::optional<std::pair<std::string, std::uint64_t>> lost_with = {};
  // It is asked before an attempt, as long as none may have run. After true the call ends with an empty reply.
  std::function<bool()> takes_back = {};
  // Later messages of this node to its receiver follow it, until it has left the node or has ended. See `send_order`.
  std::shared_ptr<void> order_mark = {};
  std::shared_ptr<send_group> sends =
      {};  // for `outgoing_sends`; `call` has what they have in common

  /// Like that of a Protobuf message: `call` keeps its memory.
  void Clear();  // NOLINT(readability-identifier-naming)
};

inline void call_request::Clear() {
  call.Clear();
  done = nullptr;
  hedge_after = {};
  hedge_budget = resilience::retry_budget::extra::hedge;
  cancels_if_local = has_one_attempt = runs_locally = prefers_local = spills = false;
  uses_routing_key = false;
  may_be_relayed = true;
  if (local_rejection) local_rejection = {};
  cancel = {};
  observer.reset();
  on_chunk = nullptr;
  after_send = 0;
  lost_with.reset();
  takes_back = nullptr;
  order_mark.reset();
  sends.reset();
}

using sequence_set =
    std::multiset<std::pair<std::uint64_t, std::uint64_t>>;  // by the hashes of keys

struct call_attempt {
  std::string hop;  // the target, or the member that relays
  std::string target;
  std::uint64_t span = 0;
  bool is_balanced = false;
  time_point start = {};
};

/// The first attempt at a call, which a link has made. The call has its id, its target and its slot.
struct begun_attempt {
  time_point start;
  std::uint64_t span = 0;
  std::size_t max_attempts = 1;
  bool has_fixed_target = false;
};

/// See `call_origin::is_item`.
[[nodiscard]] inline bool is_item(const wire::Call& call) {
  return call.source() == static_cast<std::uint32_t>(detail::call_origin::kind::item) &&
         !call.nested();
}

/// Whether the service lets a request run a second time.
[[nodiscard]] inline bool is_repeatable(const wire::Offer& offer, bool is_item) {
  return offer.repeatable() || (is_item && offer.attempts() > 1);
}

/// The attempts that may run. Those that are rejected before their handler do not count.
[[nodiscard]] inline std::size_t max_attempts_of(const wire::Offer& offer, bool has_sequence,
                                                 bool is_item) {
  return is_repeatable(offer, is_item) && (has_sequence || !is_keyed(offer))
             ? std::max(offer.attempts(), 2U)
             : 1;
}

/// A call of this node that has no reply yet.
struct open_call {
  explicit open_call(call_request&& started) : request(std::move(started)) {}

  call_request request;  // Its call has moved into the frame.
  wire::Frame frame = {};
  std::string fixed_target = {};
  std::vector<call_attempt> attempts = {};    // those without a reply
  std::vector<std::string> rejected_by = {};  // members whose service has rejected it
  std::size_t max_attempts = 1;
  std::size_t losses = 0;  // members that were lost while they had it
  std::size_t runs = 0;    // members that have failed it after their handler had begun
  std::size_t untaken_chunks = 0;
  std::uint32_t pauses = 0;
  bool may_have_run = false;                            // in an attempt that has ended
  std::optional<sequence_set::iterator> sequence = {};  // of a call to a stored key
  std::uint64_t target_id = 0;                          // the node id of its latest target
  std::set<std::pair<std::string, std::uint64_t>> lost_processes = {};  // see `outlasts_loss`
  error wait_reason = {};
  time_point due = {};
  paused_keys::place shared_pause = {};
  time_point first_relay = {};  // Until then, other members may not have noticed its latest loss.
  std::unique_ptr<std::stop_callback<std::function<void()>>> on_cancel = {};

  void record_failure(const std::string& target, const error& problem) {
    rejected_by.push_back(target);
    // Relays pass a loss on, and so do handlers whose own call has lost a member.
    if (problem.may_have_run) ++(problem.cause == failure_cause::link ? losses : runs);
  }
  [[nodiscard]] std::size_t possible_runs() const noexcept {
    return losses + runs + attempts.size();
  }
  [[nodiscard]] bool may_repeat() const noexcept {
    return max_attempts > 1 && possible_runs() < max_attempts;
  }
  [[nodiscard]] bool is_bound_to_sequence() const noexcept {
    return sequence && (losses > 0 || !attempts.empty());
  }
  /// Whether any member with this offer would do.
  [[nodiscard]] bool is_balanced(const wire::Offer& offer) const {
    return offer.kind() == wire::Offer::STATELESS && frame.call().key().empty() &&
           fixed_target.empty() && !request.cancels_if_local;
  }
};

}  // namespace troupe::cluster

#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/member_ranking.hpp"
#include "actors/cluster/replies.hpp"
#include "actors/cluster/service_directory.hpp"
#include "actors/cluster/service_loads.hpp"

namespace troupe::cluster {

/// Learns of the attempts of a call whose trace is recorded.
class attempt_observer : public interface {
 public:
  /// Returns the span of the attempt.
  [[nodiscard]] virtual std::uint64_t begin(const std::string& target, time_point now) = 0;
  /// Is not called for attempts that are under way when the call ends.
  virtual void end(std::uint64_t span, errc code, bool has_reply, time_point now) = 0;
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
};

/// Brings each call to a member that runs its service, and gives it exactly one reply by its deadline.
///
/// - A key of a keyed service goes to its owner.
/// - Other calls with a key go to the same member, unless that has 25 % more than its part of the load
///   (Mirrokni, Thorup, Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2018).
/// - Calls without one go to the less loaded of two members (Mitzenmacher, 2001).
///
/// If only others hear the chosen member, one of them relays the call. If nobody can take it now, it
/// waits. It is sent again after it may have been executed only if its service allows that. A call may be what
/// ends a process, so each member that is lost with it, or still has it, uses one of the service's attempts.
/// So does each member whose handler has begun it. After its first chunk, a call stays with its member.
class outgoing_calls {
 public:
  /// Sends a frame to a member, which may be this node. The reply must not come before it has returned.
  using sender = std::function<error(const std::string& member, const wire::Frame&)>;

  outgoing_calls(cluster_context& context, membership& members, service_directory& directory,
                 member_ranking& ranking, sender send);

  /// May call `done` before it returns.
  void start(call_request&& request);
  void start(const call_request& request) { start(call_request(request)); }
  void resume(std::uint64_t after_send);
  /// Sends this order to each other member that offers its service, and logs those that do not confirm it.
  void invalidate(wire::Call order);
  void receive(const std::string& name, wire::Reply&& reply);
  void receive(const std::string& name, wire::Chunk&& chunk);
  void link_down(const std::string& name);
  /// Gives calls that wait for a suspect another attempt elsewhere.
  void avoid_suspects();
  void receive_loads(const std::string& name, const wire::Heartbeat& heartbeat);
  /// To be called several times in a heartbeat interval.
  void review_members();
  /// To be called at `next_due`.
  void wake();

  [[nodiscard]] time_point next_due() const {
    return due_.empty() ? time_point::max() : due_.begin()->first;
  }
  [[nodiscard]] std::size_t size() const noexcept { return calls_.size(); }

 private:
  using sequence_set = std::set<std::pair<std::uint64_t, std::uint64_t>>;  // by the hashes of keys

  struct attempt {
    std::string hop;  // the target, or the member that relays
    std::string target;
    std::uint64_t span = 0;
    bool is_balanced = false;
    time_point start = {};
  };
  struct open_call {
    explicit open_call(call_request&& started) : request(std::move(started)) {}

    call_request request;  // Its call has moved into the frame.
    wire::Frame frame = {};
    std::string fixed_target = {};
    std::vector<attempt> attempts = {};         // those without a reply
    std::vector<std::string> rejected_by = {};  // members whose service has rejected it
    std::size_t max_attempts = 1;
    std::size_t losses = 0;  // members that were lost while they had it
    std::size_t runs = 0;    // members that have failed it after their handler had begun
    std::size_t untaken_chunks = 0;
    std::uint32_t pauses = 0;
    bool may_have_run = false;                            // in an attempt that has ended
    std::optional<sequence_set::iterator> sequence = {};  // of a call to a stored key
    error wait_reason = {};
    time_point due = {};
    std::unique_ptr<std::stop_callback<std::function<void()>>> on_cancel = {};

    void record_failure(const std::string& target, const error& problem) {
      rejected_by.push_back(target);
      // Relays pass a loss on, and so do handlers whose own call has lost a member.
      if (problem.may_have_run) ++(problem.cause == failure_cause::link ? losses : runs);
    }
    [[nodiscard]] bool may_repeat() const noexcept {
      return max_attempts > 1 && losses + runs + attempts.size() < max_attempts;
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
  struct route {
    const member* hop = nullptr;
    provider target;
  };

  struct invalidations {
    std::uint32_t open = 0;
    bool has_overflow = false;  // One order for all responses follows the open ones.
  };

  void send_invalidation(const wire::Call& order);
  void cancel(open_call& open, const error& reason);
  void send_cancel(const open_call& open, const std::string& hop);
  [[nodiscard]] error resolve_key(open_call& open);
  void dispatch(open_call& open);
  [[nodiscard]] bool take_from_budget(const open_call& open, call_retry_budget::extra kind) {
    return budget_.try_take(kind, open.frame.call().caller(), context_.now);
  }
  bool try_extra_attempt(open_call& open, resilience::retry_budget::extra kind);
  [[nodiscard]] error send(open_call& open, const route& chosen);
  // These are in call_identities.cpp.
  [[nodiscard]] static bool recognizes_retries(const wire::Offer& offer);
  void assign_sequence(open_call& open, const wire::Offer& offer);
  void release_sequence(open_call& open);
  void receive_from_stored_key(open_call& open, wire::Reply&& reply, bool is_lost);
  // These are in member_choice.cpp.
  [[nodiscard]] error no_route(const open_call& open, errc code, std::string_view reason) const;
  [[nodiscard]] result<std::vector<provider>> candidates_for(const open_call& open);
  [[nodiscard]] result<route> choose(const open_call& open);
  [[nodiscard]] const member* hop_to(const member& target);
  [[nodiscard]] provider balance(const open_call& open, std::vector<provider> candidates);
  [[nodiscard]] provider less_loaded_of_two(std::vector<provider> candidates, bool by_service);
  [[nodiscard]] double load_of(const member& node) const;
  [[nodiscard]] double spill_threshold(const provider& candidate, const wire::Offer& own) const;
  void prefer_room(std::vector<provider>& candidates) const;
  void publish_room(const std::string& service);

  std::optional<attempt> end_attempt(open_call& open, const std::string& hop,
                                     call_outcome evidence = call_outcome::ignored);
  [[nodiscard]] bool goes_elsewhere(const open_call& open, const wire::Reply& reply,
                                    const error& problem);
  void repeat_after_loss(open_call& open, wire::Reply&& reply);
  void give_up(open_call& open, wire::Reply&& reply);
  void pause(open_call& open, error reason);
  void set_due(open_call& open, time_point due);
  void finish(open_call& open, wire::Reply&& reply);

  cluster_context& context_;
  membership& members_;
  service_directory& directory_;
  member_ranking& ranking_;
  sender send_;
  call_slots slots_;
  service_loads loads_{context_.services, directory_};
  call_retry_budget budget_;
  std::uint64_t last_id_;
  std::uint64_t last_sequence_ = 0;
  sequence_set open_sequences_;
  std::map<std::uint64_t, open_call> calls_;
  std::set<std::pair<time_point, std::uint64_t>> due_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> held_;  // by `after_send`
  std::map<std::string, std::set<std::uint64_t>> calls_by_hop_;
  std::map<std::pair<std::string, std::string>, invalidations>
      invalidations_;  // by member and service
};

}  // namespace troupe::cluster

#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/calls/call_invalidations.hpp"
#include "actors/cluster/calls/call_sequences.hpp"
#include "actors/cluster/calls/member_choice.hpp"

namespace troupe::cluster {

/// Brings each call to a member that runs its service, and gives it exactly one reply by its deadline.
///
/// If `member_choice` finds nobody who can take the call now, or the link is full, it waits.
/// It is sent again after it may have been executed only if its service allows that. A call may be what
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
  /// Goes on with a call as if it had made the first attempt. The token of the request is not stopped yet.
  void adopt(call_request&& request, const begun_attempt& first);
  /// Of calls that links have begun, for the budget of retries.
  void count_first_attempts(std::uint64_t count);
  void resume(std::uint64_t after_send);
  void receive(const std::string& name, wire::Reply&& reply);
  void receive(const std::string& name, wire::Chunk&& chunk);
  void link_down(const std::string& name);
  /// Gives calls that wait for a suspect another attempt elsewhere.
  void avoid_suspects();
  /// To be called at `next_due`.
  void wake();

  [[nodiscard]] time_point next_due() const {
    return due_.empty() ? time_point::max() : due_.begin()->first;
  }
  /// With those of the links.
  [[nodiscard]] std::size_t size() const { return slots_.size() + own_sends_; }
  [[nodiscard]] call_sequences& sequences() noexcept { return sequences_; }
  [[nodiscard]] member_choice& choice() noexcept { return choice_; }
  [[nodiscard]] call_invalidations& invalidations() noexcept { return invalidations_; }

 private:
  open_call& insert(std::uint64_t id, call_request&& request);
  void cancel(open_call& open, const error& reason);
  void send_cancel(const open_call& open, const std::string& hop);
  [[nodiscard]] error resolve_key(open_call& open);
  [[nodiscard]] bool waits_behind_paused_calls(open_call& open, bool has_paused);
  void dispatch(open_call& open);
  [[nodiscard]] bool take_from_budget(const open_call& open, call_retry_budget::extra kind) {
    return budget_.try_take(kind, open.frame.call().caller(), context_.now);
  }
  bool try_extra_attempt(open_call& open, resilience::retry_budget::extra kind);
  [[nodiscard]] error send(open_call& open, const member_choice::route& chosen);
  void receive_from_stored_key(open_call& open, wire::Reply&& reply, bool is_lost);

  std::optional<call_attempt> end_attempt(open_call& open, const std::string& hop,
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
  sender send_;
  call_slots& slots_;
  member_choice choice_;
  call_retry_budget budget_;
  std::uint64_t last_id_;
  std::size_t own_sends_ = 0;  // They take no slots.
  paused_keys paused_;
  call_sequences sequences_{context_, members_};
  std::map<std::uint64_t, open_call> calls_;
  std::set<std::pair<time_point, std::uint64_t>> due_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> held_;  // by `after_send`
  call_invalidations invalidations_{context_, members_,
                                    [this](call_request&& request) { start(std::move(request)); }};
};

}  // namespace troupe::cluster

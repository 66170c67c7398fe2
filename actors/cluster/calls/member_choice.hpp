#pragma once

#include <map>

#include "actors/cluster/calls/member_ranking.hpp"
#include "actors/cluster/calls/open_call.hpp"
#include "actors/cluster/calls/service_loads.hpp"

namespace troupe::cluster {

/// Chooses the member for the next attempt of a call, from what earlier attempts and heartbeats have shown.
///
/// - A key of a keyed service goes to its owner.
/// - Other calls with a key go to the same member, unless that has 25 % more than its part of the load
///   (Mirrokni, Thorup, Zadimoghaddam, "Consistent Hashing with Bounded Loads", 2018).
/// - Calls without one go to the less loaded of two members (Mitzenmacher, 2001).
/// - No call goes to a member that has another content than this node under the name of its version.
///
/// If only others hear the chosen member, one of them relays the call.
class member_choice {
 public:
  struct route {
    const member* hop = nullptr;
    provider target;
  };
  /// The ids of the calls with an attempt under way, by the member that was sent the attempt.
  using calls_of_hops = std::map<std::string, std::set<std::uint64_t>>;

  member_choice(cluster_context& context, membership& members, service_directory& directory,
                member_ranking& ranking)
      : context_(context), members_(members), directory_(directory), ranking_(ranking) {}

  [[nodiscard]] result<route> choose(const open_call& open);
  /// Whether a member could take the call that does not report a failing service.
  [[nodiscard]] bool has_working_member(const open_call& open);
  [[nodiscard]] error no_route(const open_call& open, errc code, std::string_view reason) const;

  void record_start(const open_call& open, const call_attempt& sent);
  void record_end(const open_call& open, const call_attempt& ended, call_outcome evidence);
  void record_reply(const open_call& open, const std::string& target, const wire::Reply& reply);
  void receive_loads(const std::string& name, const wire::Heartbeat& heartbeat);
  /// To be called several times in a heartbeat interval.
  void review_members();

  [[nodiscard]] const calls_of_hops& calls_by_hop() const noexcept { return calls_by_hop_; }

 private:
  [[nodiscard]] bool has_lost_its_node(const open_call& open);
  [[nodiscard]] result<std::vector<provider>> candidates_for(const open_call& open);
  [[nodiscard]] const member* hop_to(const member& target);
  [[nodiscard]] provider balance(const open_call& open, std::vector<provider> candidates);
  [[nodiscard]] provider less_loaded_of_two(std::vector<provider> candidates, bool by_service);
  [[nodiscard]] double load_of(const member& node) const;
  [[nodiscard]] double spill_threshold(const provider& candidate, const wire::Offer& own) const;
  void prefer_room(std::vector<provider>& candidates) const;
  void publish_room(const std::string& service);

  cluster_context& context_;
  membership& members_;
  service_directory& directory_;
  member_ranking& ranking_;
  service_loads loads_{context_.services, directory_};
  calls_of_hops calls_by_hop_;
};

}  // namespace troupe::cluster

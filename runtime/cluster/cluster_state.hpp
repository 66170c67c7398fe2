#pragma once

#include <troupe/cluster_view.hpp>

#include <deque>
#include <string>

#include "actors/cluster/calls/incoming_calls.hpp"
#include "actors/cluster/entities/watch_table.hpp"
#include "actors/cluster/membership/clock_vote.hpp"
#include "actors/cluster/membership/cluster_readiness.hpp"
#include "actors/cluster/membership/split_arbiter.hpp"
#include "actors/cluster/transport/link_stream.hpp"
#include "actors/cluster/transport/link_table.hpp"
#include "runtime/cluster/calls/member_outliers.hpp"
#include "runtime/cluster/calls/send_delivery.hpp"
#include "runtime/cluster/calls/served_calls.hpp"

namespace troupe::cluster {

struct node_identity {
  std::string name;
  std::string address;
  std::string version;
};

/// Joins all decisions of one node about its cluster. It has no socket, thread or clock: the actor of a real
/// node and the simulator drive it in the same way.
///
///   state.run(now, [&] { state.links().received(connection, std::move(frame)); });
///   wake_up_at(state.next_due());
class cluster_state final : private link_listener {
 public:
  /// Without an `order`, only the state itself sends.
  cluster_state(cluster_context context, const node_identity& identity,
                std::shared_ptr<send_order> order = std::make_shared<send_order>(0));

  /// Calls `action`, which may use all other functions, and then does all that is due. Callbacks that the
  /// state has passed to its driver must be called in this way, too.
  template <class Action>
  void run(time_point now, const Action& action) {
    context_.now = now;
    action();
    finish_run();
  }
  [[nodiscard]] time_point next_due() const {
    return std::min({next_tick_, outgoing_.next_due(), sends_.next_due(), context_.keys_due,
                     watches_.next_due()});
  }

  /// For a node without seeds, before its first `run`. See `former_members`.
  void recall(const remembered_members& remembered);
  /// What `recall` should get at the next start.
  [[nodiscard]] remembered_members members_to_remember();
  /// Like `membership::remove`, and also for a former member.
  [[nodiscard]] error remove(const std::string& name);

  /// A node that drains gets no calls that another can take, and hands over its keys and leases.
  void set_draining(bool is_draining);
  /// Drains, and leaves when that is complete or at `deadline`.
  void leave(time_point deadline);
  [[nodiscard]] bool is_drained() const;
  /// Whether it has left, and the members have confirmed that by closing their links.
  [[nodiscard]] bool has_departed() const {
    return members_.self().has_left() && links_.connections() == 0;
  }

  /// Lets the keys follow the records. Each frame and each `run` do that, too.
  void apply_records();

  /// Sends it to all members with a link. A new link gets the whole quarantine.
  void announce(const wire::Quarantine::Entry& entry);

  /// The database has read its clock between these two times.
  void observe_database_clock(std::int64_t time_ms, time_point before, time_point after);
  [[nodiscard]] std::string clock_problem() const { return clocks_.problem(); }

  [[nodiscard]] cluster_view view();
  /// `previous` is as for `cluster_readiness::evaluate`.
  [[nodiscard]] serving_ability ability(serving_ability previous);
  [[nodiscard]] std::vector<std::string> ejections() const { return outliers_.ejections(); }
  [[nodiscard]] cluster_context& context() noexcept { return context_; }
  [[nodiscard]] membership& members() noexcept { return members_; }
  [[nodiscard]] split_arbiter& arbiter() noexcept { return arbiter_; }
  [[nodiscard]] service_directory& directory() noexcept { return directory_; }
  [[nodiscard]] served_calls& served() noexcept { return served_; }
  [[nodiscard]] link_table& links() noexcept { return links_; }
  [[nodiscard]] outgoing_calls& outgoing() noexcept { return outgoing_; }
  [[nodiscard]] send_delivery& sends() noexcept { return sends_; }
  [[nodiscard]] incoming_calls& incoming() noexcept { return incoming_; }
  [[nodiscard]] watch_table& watches() noexcept { return watches_; }
  [[nodiscard]] watched_lives& lives() noexcept { return lives_; }

 private:
  void link_up(const wire::Hello& hello) override;
  void link_down(const std::string& name) override;
  void receive(const std::string& name, wire::Frame&& frame) override;

  error send(const std::string& name, const wire::Frame& frame);
  void observe_peer_clock(const wire::Member& peer, const wire::Clock& clock);
  void receive(const std::string& name, const wire::View& view);
  void review_former_members();
  void review_clock();
  void announce_drain(bool is_draining, bool is_leaving);
  void finish_run();
  void tick();

  lease_store& unwatched_store_;
  store_watch store_;
  cluster_context context_;
  clock_vote clocks_{context_.clock.offset()};
  membership members_;
  split_arbiter arbiter_{context_, members_, unwatched_store_};
  link_table links_;
  service_directory directory_;
  member_outliers outliers_{context_, directory_};
  cluster_readiness readiness_{members_, directory_, store_};
  outgoing_calls outgoing_;
  send_delivery sends_;
  incoming_calls incoming_;
  served_calls served_{context_, incoming_, std::bind_front(&cluster_state::send, this)};
  watched_lives lives_{{context_, members_, directory_, outgoing_},
                       incoming_,
                       std::bind_front(&cluster_state::send, this)};
  watch_table watches_{{context_, members_, directory_, outgoing_},
                       incoming_,
                       std::bind_front(&send_delivery::start, &sends_)};
  std::deque<wire::Frame> own_frames_;  // calls of this node to itself, and their replies
  std::uint64_t applied_version_ = 0;
  time_point next_tick_;
  time_point last_drain_notice_;  // when a member has last learned of the drain, also by a new link
  time_point leave_deadline_ = time_point::max();
};

}  // namespace troupe::cluster

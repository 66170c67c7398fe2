#pragma once

#include "runtime/cluster/calls/pending_call.hpp"
#include "runtime/cluster/calls/served_stream.hpp"
#include "runtime/cluster/calls/shared_slots.hpp"
#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

class link_set;

/// What the links of one incarnation of the cluster's actor share with it. Thread-safe.
struct link_home {
  link_home(caf::actor_addr its_actor, std::shared_ptr<const cluster_hub> its_hub, link_set& links)
      : actor(std::move(its_actor)), hub(std::move(its_hub)), links_(&links) {}

  /// Runs the task on the actor, if that still runs.
  void post(std::function<void(link_set&)> task) const {
    post_to(actor, {[links = links_, task = std::move(task)](cluster_state&) { task(*links); }});
  }
  /// Returns whether the actor has yet to learn that a call has this deadline.
  [[nodiscard]] bool lower_next_due(time_point deadline) noexcept {
    for (time_point next = next_due; deadline < next;) {
      if (next_due.compare_exchange_weak(next, deadline)) return true;
    }
    return false;
  }

  const caf::actor_addr actor;
  const std::shared_ptr<const cluster_hub> hub;
  const std::shared_ptr<shared_slots> sent_slots = std::make_shared<shared_slots>(hub->settings());
  const std::shared_ptr<shared_slots> served_slots =
      std::make_shared<shared_slots>(hub->settings());
  const std::shared_ptr<served_streams> streams = std::make_shared<served_streams>();
  std::atomic<time_point> next_due = time_point::max();  // No open call of a link ends earlier.
  // Since the actor has last looked. A frame of sends or outcomes is one call, and the rest of its sends.
  std::atomic<std::uint64_t> sent_calls = 0;
  std::atomic<std::uint64_t> served_calls = 0;
  std::atomic<std::uint64_t> further_sent = 0;
  std::atomic<std::uint64_t> further_served = 0;

 private:
  link_set* const links_;  // It ends with the actor.
};

/// What one read of a link leaves for the pool, where it becomes few jobs.
class link_work {
 public:
  link_work(const cluster_hub& hub, time_point time) : now(time), hub_(hub) {}

  /// As of its first use.
  [[nodiscard]] const route_table& routes() {
    return *(routes_ ? routes_ : routes_ = hub_.routes());
  }
  /// Null unless this node runs and offers it.
  [[nodiscard]] const std::shared_ptr<const local_service>& offered_service(
      const std::string& name);
  void add(std::function<void()> step);
  void add(std::shared_ptr<pending_call> call, recycled<wire::Reply> reply);
  void run();

  const time_point now;
  std::size_t frame_bytes = SIZE_MAX;  // of the present frame, if that is known

 private:
  using step_list = std::vector<std::function<void()>>;
  using reply_list = std::vector<std::pair<std::shared_ptr<pending_call>, recycled<wire::Reply>>>;

  const cluster_hub& hub_;
  std::shared_ptr<const route_table> routes_;
  std::shared_ptr<const local_service> last_service_;
  step_list steps_;
  reply_list replies_;
};

}  // namespace troupe::cluster

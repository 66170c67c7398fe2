#pragma once

#include <troupe/blocking_pool.hpp>
#include <troupe/published.hpp>

#include <map>
#include <set>

#include "runtime/cluster/calls/known_messages.hpp"
#include "runtime/cluster/calls/local_service.hpp"
#include "runtime/cluster/calls/open_messages.hpp"
#include "runtime/cluster/entities/paced_tasks.hpp"
#include "runtime/cluster/entities/shared_count.hpp"
#include "runtime/cluster/membership/node_addresses.hpp"
#include "runtime/cluster/quarantine/node_quarantine.hpp"
#include "runtime/cluster/transport/recycled.hpp"
#include "runtime/cluster/transport/route_table.hpp"
#include "runtime/cluster/transport/tls.hpp"
#include "runtime/node/simulated_process.hpp"

namespace troupe::cluster {

/// The only message that the cluster's actor gets from within its node.
struct cluster_task {
  std::function<void(cluster_state&)> run;
};

/// Sends a task to one incarnation of the cluster's actor, if that still runs. Thread-safe.
void post_to(const caf::actor_addr& actor, cluster_task task);

struct service_workers {
  std::uint32_t count = 0;
  std::uint64_t capacity = 0;  // see `dispatcher::capacity`
  std::uint64_t suspended = 0;
  bool are_busy = false;  // A further call would wait for longer than a quick handler takes.
};

class member_file;

/// What the node wants of the cluster's actor. An actor that is restarted finds it all again.
struct desired_state {
  std::map<std::string, std::shared_ptr<const local_service>> services;
  // By service. They may precede it, so that no member takes it for equal in the meantime.
  std::map<std::string, std::vector<wire::Offer::Content>> contents;
  std::vector<std::string> seeds;
  tls_credentials credentials;
  bool uses_store = false;  // The program does, besides its services.
  bool draining = false;
  std::optional<time_point> leave_deadline;
  // From then on, a key that is to move no longer waits for its messages.
  time_point move_deadline = time_point::max();

  /// The node will have left at `end`. Busy keys keep a part of the time to bring their states to their next owners.
  void end_moves_by(time_point now, time_point end) {
    const duration reserve = std::min<duration>((end - now) / 4, std::chrono::seconds(2));
    move_deadline = std::min(move_deadline, end - reserve);
  }

  /// Returns null if the node has no such service.
  [[nodiscard]] const local_service* find(const std::string& name) const {
    const auto found = services.find(name);
    return found == services.end() ? nullptr : found->second.get();
  }
  /// Of a service with all its versions, of which the one with the most workers counts.
  [[nodiscard]] service_workers workers_of(const std::string& name) const;
  /// For a service that has a client.
  void write_load(const local_service& service, wire::ServiceLoad& report) const;
};

/// Where the cluster's actor and the other threads of its node meet. Clients may keep it after the node
/// has ended. Thread-safe once the actor runs.
struct cluster_hub : std::enable_shared_from_this<cluster_hub> {
  cluster_hub(const detail::tree_parts& parts, std::shared_ptr<detail::service_host> node,
              durable_store node_store);

  /// Returns false if the actor does not run. The task is destroyed without a call if the actor ends first.
  bool post(cluster_task task) const;
  /// Changes the desired state, and wakes the actor up.
  void change_desired(const std::function<void(desired_state&)>& change);
  /// Adds a service to the desired state, or replaces the one with its name.
  void offer(local_service service);
  /// Calls `request.done` exactly once, and never on the thread of the links. Any thread may stop
  /// `request.cancel`, and take a chunk.
  void call(call_request&& request) const;
  void call(recycled<call_request> request) const;
  /// Later messages to this receiver go through the actor for as long as the result exists.
  [[nodiscard]] std::shared_ptr<void> order_mark(std::string_view service,
                                                 std::string_view key) const;
  /// Counts the sends of this node to that service which have failed.
  [[nodiscard]] std::shared_ptr<detail::lost_messages> losses_of(const std::string& service) const;
  /// Since 1970, by `clock`.
  [[nodiscard]] std::int64_t now_ms() const { return clock->get()->time_ms(host->now()); }
  /// Blocks until the view meets the condition. Returns false if it has not by `until`.
  bool wait_for_view(time_point until,
                     const std::function<bool(const cluster_view&)>& condition) const;

  const cluster_section settings;
  const std::shared_ptr<detail::service_host> host;
  const logger log;
  const std::shared_ptr<detail::tracer> traces = host->parts().traces;
  const durable_store store;
  // The actor publishes each correction, so that timers, commands and health have one time.
  const std::shared_ptr<published<wall_clock>> clock = std::make_shared<published<wall_clock>>();
  const std::shared_ptr<node_quarantine> quarantine =
      std::make_shared<node_quarantine>(host, store, clock);
  std::shared_ptr<detail::simulated_links> simulated;  // null in a real node
  std::function<duration()> system_clock_offset;  // what the host's clock shows, less `host->now()`
  // Runs a task at once, for workers of a simulation, which cannot wait for the actor. Otherwise it is empty.
  std::function<void(const cluster_task&)> run_simulated;
  const std::shared_ptr<detail::watchdog> watch = host->watch();
  node_addresses addresses;
  node_identity identity;
  std::string secret;                    // see `load_secret`; empty with TLS
  std::shared_ptr<member_file> members;  // null if the node has seeds, or a port that changes
  bool may_share_store = false;          // see `split_arbiter::expect_shared_store`
  // Renewals have a thread of their own, so that no load on the store costs a lease.
  blocking_pool lease_threads;
  blocking_pool store_threads;
  blocking_pool dns_threads;
  detail::actor_slot actor;
  published<desired_state> desired;
  mutable published<route_table> routes;
  std::atomic<serving_ability> ability = serving_ability::full;
  std::atomic<bool> has_used_keys = false;  // in the store, since `store_monitor` has last looked
  std::atomic<bool> has_cleared_losses = false;     // the same
  published<std::string> clock_problem;             // see `clock_vote::problem`
  published<std::vector<std::string>> ejections;    // see `member_outliers::ejections`
  published<std::vector<std::string>> differences;  // see `content_differences`
  const std::shared_ptr<published<cluster_view>> view = std::make_shared<published<cluster_view>>();
  // Modules save their state after the node has left, so it may then still write.
  const std::shared_ptr<std::atomic<bool>> is_stopping = std::make_shared<std::atomic<bool>>(false);
  const std::shared_ptr<detail::open_request_count> open_calls =
      std::make_shared<detail::open_request_count>();
  mutable open_messages messages{8 * std::size_t{settings.message_limit_bytes}};
  published<std::set<std::string>> lone_services;  // Only one member takes their sends.
  const std::shared_ptr<known_messages> messages_of_members = std::make_shared<known_messages>();
  mutable paced_tasks watch_tasks;
  // The messages and watches of this node that the actor has yet to see. No reply overtakes them.
  const std::shared_ptr<shared_count> posts = std::make_shared<shared_count>();
  const std::shared_ptr<shared_count> watches = std::make_shared<shared_count>();
  // for services that this node does not run
  mutable published<std::map<std::string, std::shared_ptr<detail::lost_messages>>> losses;
};

}  // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_task)

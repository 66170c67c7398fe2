#pragma once

#include <troupe/blocking_pool.hpp>
#include <troupe/published.hpp>

#include <map>
#include <mutex>

#include "runtime/cluster/calls/known_messages.hpp"
#include "runtime/cluster/calls/local_service.hpp"
#include "runtime/cluster/calls/send_order.hpp"
#include "runtime/cluster/cluster_state.hpp"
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
class pending_call;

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

/// What a node learns at its start.
struct hub_setup {
  std::shared_ptr<detail::simulated_links> simulated = {};  // null in a real node
  // What the host's clock shows, less the monotonic time.
  std::function<duration()> system_clock_offset = {};
  node_addresses addresses = {};
  node_identity identity = {};
  std::string secret = {};                    // see `load_secret`; empty with TLS
  std::shared_ptr<member_file> members = {};  // null if the node has seeds, or a port that changes
  bool may_share_store = false;               // see `split_arbiter::expect_shared_store`
};

struct cluster_threads {
  blocking_pool leases;  // Renewals have their own, so that no load on the store costs a lease.
  blocking_pool store;
  blocking_pool dns;
};

/// What the cluster's actor says about the health of its node.
struct cluster_report {
  serving_ability ability = serving_ability::full;
  std::string clock_problem = {};             // see `clock_vote::problem`
  std::vector<std::string> ejections = {};    // see `member_outliers::ejections`
  std::vector<std::string> differences = {};  // see `content_differences`
};

/// What `store_monitor` needs to hear of.
enum class store_use : std::uint8_t { keys, cleared_losses };

/// Where the cluster's actor and the other threads of its node meet. Clients may keep it after the node
/// has ended. Thread-safe once the actor runs.
class cluster_hub : public std::enable_shared_from_this<cluster_hub> {
 public:
  cluster_hub(const detail::tree_parts& parts, std::shared_ptr<detail::service_host> node,
              durable_store node_store, hub_setup setup);

  // The parts of the node.
  [[nodiscard]] const cluster_section& settings() const noexcept { return settings_; }
  [[nodiscard]] const hub_setup& setup() const noexcept { return setup_; }
  [[nodiscard]] const std::shared_ptr<detail::service_host>& host() const noexcept { return host_; }
  [[nodiscard]] const logger& log() const noexcept { return log_; }
  [[nodiscard]] const std::shared_ptr<detail::tracer>& traces() const noexcept { return traces_; }
  [[nodiscard]] const std::shared_ptr<detail::watchdog>& watch() const noexcept { return watch_; }
  [[nodiscard]] const durable_store& store() const noexcept { return store_; }
  [[nodiscard]] const cluster_threads& threads() const noexcept { return threads_; }
  [[nodiscard]] const std::shared_ptr<node_quarantine>& quarantine() const noexcept {
    return quarantine_;
  }
  [[nodiscard]] const std::shared_ptr<known_messages>& messages_of_members() const noexcept {
    return messages_of_members_;
  }
  [[nodiscard]] time_point now() const { return host_->now(); }

  // The life of the actor.
  /// To be called before it first starts.
  void set_threads(cluster_threads threads) { threads_ = std::move(threads); }
  void set_actor(const caf::actor& actor) { actor_.set(actor); }
  void set_simulated_actor(std::function<void(const cluster_task&)> run) {
    run_simulated_ = std::move(run);
  }
  /// Modules save their state after the node has left, so it may still write from now on.
  void begin_stop() { *is_stopping_ = true; }

  // Tasks for the actor.
  /// Returns false if the actor does not run. The task is destroyed without a call if the actor ends first.
  bool post(cluster_task task) const;
  /// For watches, which may be very many. See `paced_tasks`.
  void post_paced(paced_tasks::task task) const {
    watch_tasks_.post(shared_from_this(), std::move(task));
  }
  /// Runs it at once, for workers of a simulation, which cannot wait for the actor. In a real node it does nothing.
  void run_if_simulated(const cluster_task& task) const {
    if (run_simulated_) run_simulated_(task);
  }
  /// No reply overtakes a message or a watch of this node that the actor has yet to see. Its task keeps the result.
  [[nodiscard]] std::shared_ptr<void> count_post() const { return posts_->add(); }
  [[nodiscard]] bool has_posts() const noexcept { return posts_->value() > 0; }
  /// See `shared_count::add`.
  [[nodiscard]] std::shared_ptr<void> count_watch(std::size_t limit = SIZE_MAX) const {
    return watches_->add(limit);
  }
  [[nodiscard]] std::size_t watches() const noexcept { return watches_->value(); }

  // What the node wants.
  [[nodiscard]] published<desired_state>::version desired() const { return desired_.get(); }
  /// It wakes the actor up.
  void change_desired(const std::function<void(desired_state&)>& change);
  /// Adds a service to the desired state, or replaces the one with its name.
  void offer(local_service service);

  // What the actor publishes.
  void publish(cluster_view view, const wall_clock& clock, cluster_report report);
  void publish_problem(const std::string& problem);
  void publish_routes(std::shared_ptr<const route_table> routes) const;
  [[nodiscard]] published<cluster_view>::version view() const { return view_->get(); }
  /// For those who must not keep the hub.
  [[nodiscard]] std::shared_ptr<const published<cluster_view>> shared_view() const { return view_; }
  [[nodiscard]] std::shared_ptr<const published<wall_clock>> clock() const { return clock_; }
  [[nodiscard]] published<cluster_report>::version report() const { return report_.get(); }
  [[nodiscard]] std::shared_ptr<const route_table> routes() const { return *routes_.get(); }
  /// Since 1970, by `clock`.
  [[nodiscard]] std::int64_t now_ms() const { return clock_->get()->time_ms(now()); }
  /// Blocks until the view meets the condition. Returns false if it has not by `until`.
  bool wait_for_view(time_point until,
                     const std::function<bool(const cluster_view&)>& condition) const;

  // The messages of this node.
  /// Calls `request.done` exactly once, and never on the thread of the links. Any thread may stop
  /// `request.cancel`, and take a chunk.
  void call(call_request&& request) const;
  void call(recycled<call_request> request) const;
  [[nodiscard]] const std::shared_ptr<send_order>& order() const noexcept { return order_; }
  /// All open sends count as one call.
  [[nodiscard]] const std::shared_ptr<detail::open_request_count>& open_calls() const noexcept {
    return open_calls_;
  }
  /// Counts the sends of this node to that service which have failed.
  [[nodiscard]] std::shared_ptr<detail::lost_messages> losses_of(const std::string& service) const;

  void note_store_use(store_use use) { store_uses_.at(std::to_underlying(use)) = true; }
  /// Whether there was such a use since the last call.
  [[nodiscard]] bool take_store_use(store_use use) {
    return store_uses_.at(std::to_underlying(use)).exchange(false);
  }

 private:
  struct call_list;

  void give_to_actor(std::shared_ptr<pending_call> pending) const;
  void end_call_list(const call_list* only = nullptr) const;
  /// Returns false if the call is left to the actor.
  [[nodiscard]] bool start_on_link(const std::shared_ptr<pending_call>& pending) const;

  const cluster_section settings_;
  const hub_setup setup_;
  const std::shared_ptr<detail::service_host> host_;
  const logger log_;
  const std::shared_ptr<detail::tracer> traces_ = host_->parts().traces;
  const std::shared_ptr<detail::watchdog> watch_ = host_->watch();
  const durable_store store_;
  // The actor publishes each correction, so that timers, commands and health have one time.
  const std::shared_ptr<published<wall_clock>> clock_ =
      std::make_shared<published<wall_clock>>(wall_clock(setup_.system_clock_offset()));
  const std::shared_ptr<node_quarantine> quarantine_ =
      std::make_shared<node_quarantine>(host_, store_, clock_);
  const std::shared_ptr<known_messages> messages_of_members_ = std::make_shared<known_messages>();
  cluster_threads threads_;

  detail::actor_slot actor_;
  std::function<void(const cluster_task&)> run_simulated_;
  const std::shared_ptr<std::atomic<bool>> is_stopping_ =
      std::make_shared<std::atomic<bool>>(false);
  mutable paced_tasks watch_tasks_;
  const std::shared_ptr<shared_count> posts_ = std::make_shared<shared_count>();
  const std::shared_ptr<shared_count> watches_ = std::make_shared<shared_count>();

  published<desired_state> desired_;
  const std::shared_ptr<published<cluster_view>> view_ =
      std::make_shared<published<cluster_view>>();
  published<cluster_report> report_;
  mutable published<std::shared_ptr<const route_table>> routes_{std::make_shared<route_table>()};

  const std::shared_ptr<send_order> order_ =
      std::make_shared<send_order>(8 * std::size_t{settings_.message_limit_bytes});
  const std::shared_ptr<detail::open_request_count> open_calls_ =
      std::make_shared<detail::open_request_count>();
  // for services that this node does not run
  mutable published<std::map<std::string, std::shared_ptr<detail::lost_messages>>> losses_;
  // The calls that are made while the actor is busy share one message, which owns their list. `post` ends the list.
  mutable std::mutex calls_lock_;
  mutable std::weak_ptr<call_list> open_list_;
  // Messages to a service that was removed and added again keep their order.
  published<std::map<std::string, std::weak_ptr<ordered_jobs>>> arrivals_;
  std::array<std::atomic<bool>, 2> store_uses_ = {};
};

}  // namespace troupe::cluster

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cluster::cluster_task)

#pragma once

#include "runtime/node/pool_thread.hpp"
#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/keys/actor_address.hpp"
#include "runtime/service/keys/key_directory.hpp"
#include "runtime/service/keys/key_gate.hpp"
#include "runtime/service/keys/key_lifecycle.hpp"
#include "runtime/service/keys/key_permits.hpp"
#include "runtime/service/keys/key_requests.hpp"
#include "runtime/service/keys/key_supervisor.hpp"
#include "runtime/service/keys/key_watches.hpp"
#include "runtime/service/keys/life_steps.hpp"
#include "runtime/service/keys/remembered_requests.hpp"
#include "runtime/shared/log_limit.hpp"

namespace troupe::detail {

/// The keys of one service in the memory of one node (docs/decisions/0083-the-key-is-the-light-actor.md). It owns the parts
/// that a message passes, and wakes them when something is due.
///
///   handle -> entity_cell -> key_turns -> loop -> lane -> handler
///                                    +-> key_permits -> router -> worker -> handler
///
/// Thread-safe. Its parts have locks because senders cannot wait for a message. No code of the program runs under them.
class local_keys final : public client_home,
                         public watched_calls,
                         public std::enable_shared_from_this<local_keys> {
 public:
  struct dependencies {
    std::string path;
    std::shared_ptr<const key_setup> setup;
    std::shared_ptr<service_host> host;
    std::shared_ptr<routed_service_client> runners;
    std::shared_ptr<open_request_count> open_in_node;
    logger log;
    std::shared_ptr<const interceptors::chain> chain;
    std::vector<std::string> worker_paths;  // of its lanes
    std::shared_ptr<loop_group> loops;
  };

  /// Needs a permit of the host.
  local_keys(dependencies deps, const service_options& options);

  /// These two take over their arguments unless they return an error, or `nullopt`: the message is left to the cluster.
  /// The caller has checked the key and the attributes, and the request has its ids. `post` counts its own errors.
  [[nodiscard]] std::optional<error> call(const std::string& key, outgoing_request& request,
                                          key_callback& done);
  [[nodiscard]] std::optional<error> post(const std::string& key, const outgoing_request& request,
                                          send_mode mode);
  /// See `service_client::spawn`.
  [[nodiscard]] std::shared_ptr<service_client> spawn(spawn_order& order) {
    return setup().saves() ? nullptr : supervisor_.spawn(order);
  }
  /// Calls `visit` under the lock of each key that exists. It holds no lock for longer than a few hundred keys take.
  void inspect(const std::function<void(const entity_cell&)>& visit) const;

  /// Whether the router must see each message before a worker begins it. So it is with interceptors, limits, a fallback,
  /// hedges or several versions, while the breaker is not closed, a worker is suspected or calls queue up, while faults act on
  /// its messages, and whenever the service does not run.
  [[nodiscard]] bool needs_permits() const {
    return obstacles_.load(std::memory_order_relaxed) != 0 || calls_->needs_permits() ||
           deps_.runners->needs_permits() || permits_.is_full() || !scheduler_->has_lanes() ||
           (!calls_->is_open() && router_needs_messages());
  }
  /// Sees to it that somebody takes the keys of the shared queue. Without `needs_lane`, a lane is on its way already.
  void offer_ready_keys(bool needs_lane, bool has_calls);

  /// For a loop of the pool, which alone uses the result. It is null while the class has no worker with that number.
  [[nodiscard]] lane* lane_at(loop& runner);

  /// The actor gets a `wake_atom` when `tick` is due earlier than it has said. Without one, the service is stopping.
  void attach(const caf::actor& alarm);
  void ring_by(time_point due) {
    if (due < next_tick_.load()) wake_alarm(due);
  }
  /// The same for a deadline, which holds also while all threads of the node are held.
  void expect(time_point request_deadline) {
    ring_by(request_deadline);
    if (watchdog_) watchdog_->expect(request_deadline);
  }
  /// For a lane that has left a turn with `has_unrecorded`.
  void expect_review() {
    if (!is_review_planned_.load(std::memory_order_relaxed)) plan_review();
  }
  /// Does what is due, and returns when to call it again.
  time_point tick();
  time_point end_calls(time_point latest_deadline, const error& reason) override {
    return requests_.end_overdue(latest_deadline, reason);
  }
  /// All keys end, and their messages fail. `finish` gets what is left to do, and must call it.
  void clear(const error& reason, const std::function<void(std::function<void()>)>& finish);
  /// Like `clear`, and all messages fail from now on.
  void close();

  /// Its path without "services/".
  [[nodiscard]] const std::string& name() const noexcept { return lifecycle_.service(); }
  [[nodiscard]] std::uint32_t id() const noexcept { return id_; }  // see `service_id`
  [[nodiscard]] service_address address() const {
    if (setup().cluster) return {name()};
    if (!cluster_) return {name(), host.get()};
    return {name(), setup().runners.make ? host.get() : nullptr, cluster_->member()};
  }
  /// Null unless the node is a member of one.
  [[nodiscard]] const actor_network* cluster() const noexcept { return cluster_.get(); }
  [[nodiscard]] std::size_t alive() const noexcept { return lifecycle_.alive(); }
  /// The messages in all mailboxes.
  [[nodiscard]] std::size_t waiting() const noexcept { return turns_.waiting(); }
  /// What all messages get after `close`.
  [[nodiscard]] const error& closure() const noexcept {
    return (obstacles_.load(std::memory_order_acquire) & closed) != 0 ? closure_ : no_closure_;
  }
  /// For the exceptions of constructors and hooks, and for actors that give up.
  [[nodiscard]] bool may_log_failure() const { return failure_lines_.admits(now()); }
  [[nodiscard]] bool is_stopping() const noexcept { return (obstacles_ & no_alarm) != 0; }
  /// Whether a message must ask `gate` or `closure`.
  [[nodiscard]] bool is_restricted() const noexcept {
    return is_restricted_.load(std::memory_order_relaxed);
  }
  /// Whether the key runs on this node. Needs the lock of the cell.
  [[nodiscard]] bool admits(entity_cell& cell) const {
    return !setup().cluster || cell.is_stored() || gate_.admits(cell);
  }
  [[nodiscard]] std::size_t thread() const noexcept { return pool_thread_index(system_); }
  [[nodiscard]] std::size_t threads() const noexcept { return threads_; }
  [[nodiscard]] time_point now() const { return host->now(); }

  [[nodiscard]] const dependencies& parts() const noexcept { return deps_; }
  [[nodiscard]] const key_setup& setup() const noexcept { return *deps_.setup; }
  /// A stop of the node waits for it. It counts loops and the requests that outlast their step, but no single message.
  [[nodiscard]] open_request_count& activity() const noexcept { return *deps_.open_in_node; }
  [[nodiscard]] key_scheduler& scheduler() const noexcept { return *scheduler_; }
  [[nodiscard]] key_directory& directory() noexcept { return directory_; }
  [[nodiscard]] key_gate& gate() noexcept { return gate_; }
  [[nodiscard]] key_lifecycle& lifecycle() noexcept { return lifecycle_; }
  [[nodiscard]] key_turns& turns() noexcept { return turns_; }
  [[nodiscard]] key_requests& requests() noexcept { return requests_; }
  [[nodiscard]] key_permits& permits() noexcept { return permits_; }
  [[nodiscard]] key_supervisor& supervisor() noexcept { return supervisor_; }
  [[nodiscard]] const key_supervisor& supervisor() const noexcept { return supervisor_; }
  [[nodiscard]] key_watches& watches() noexcept { return watches_; }
  [[nodiscard]] remembered_requests& remembered() noexcept { return remembered_; }
  /// The items of pipelines come too quickly to be kept for minutes, so they have a space of their own for the latest ones.
  [[nodiscard]] remembered_requests& remembered(const call_attributes& request) noexcept {
    return request.accepts_changed_request ? latest_items_ : remembered_;
  }
  [[nodiscard]] life_steps& steps() noexcept { return steps_; }

 private:
  enum obstacle : std::uint8_t { by_options = 1, no_alarm = 2, closed = 4 };

  [[nodiscard]] bool router_needs_messages() const;
  void wake_alarm(time_point due);
  [[nodiscard]] bool lower_next_tick(time_point due) noexcept;
  void plan_review();
  void review_turns(time_point time);
  void drop_ready_keys();
  void end_paused(const std::vector<key_request*>& paused);
  void route_waiting_calls(time_point now);

  const dependencies deps_;
  const std::uint32_t id_;
  const void* const system_;
  const std::size_t threads_;  // of its pool
  const dispatcher* const calls_;
  const std::shared_ptr<watchdog> watchdog_ = deps_.host->watch();  // may be null
  const std::shared_ptr<const actor_network> cluster_ =
      deps_.runners->self()->neighbours().cluster();
  const std::shared_ptr<key_scheduler> scheduler_;
  std::atomic<std::uint8_t> obstacles_;
  std::atomic<bool> is_restricted_;
  std::atomic<bool> has_waiting_calls_ = false;  // The alarm will look at them.
  std::atomic<bool> is_review_planned_ = false;  // It counts in `activity`.
  std::atomic<time_point> next_review_ = time_point{};
  std::atomic<time_point> next_tick_ = time_point::max();
  std::once_flag closing_;
  error closure_;  // is written once, before `closed` is set
  const error no_closure_;
  mutable log_limit failure_lines_;
  actor_slot alarm_;
  key_gate gate_;
  key_directory directory_{*this};
  key_lifecycle lifecycle_;
  key_turns turns_;
  key_requests requests_{*this, threads_};
  key_permits permits_;
  key_supervisor supervisor_{*this, setup()};
  key_watches watches_{*this, threads_, setup().max_messages()};
  remembered_requests remembered_{setup().options.max_remembered_bytes};
  remembered_requests latest_items_{
      setup().options.max_remembered_bytes.value_or(remembered_requests::usual_bytes / 8),
      duration{0}};
  life_steps steps_{*this, deps_.worker_paths.size()};
  std::vector<std::shared_ptr<lane>> lanes_ =
      decltype(lanes_)(deps_.loops->width());  // see `lane_at`
};

/// Null unless it is a send of a stream from another node.
[[nodiscard]] inline const remote_request* streamed_send_in(const key_message& message) {
  if (message.kind != message_kind::send || message.operations != &shared_content) return nullptr;
  return envelope_of<remote_request>(
      *static_cast<const any_value*>(static_cast<const void*>(&message + 1)));
}

/// A send of a batch from another node is a call only for its outcome. The calls of its handler have its source too.
[[nodiscard]] inline bool is_remote_send(const key_request& call) {
  return call.origin.source == call_origin::kind::send && !call.origin.is_nested &&
         envelope_of<remote_request>(call.request) != nullptr;
}

}  // namespace troupe::detail

#pragma once

#include <troupe/module/supervision.hpp>

#include <atomic>
#include <map>
#include <mutex>

#include "runtime/config/worker_counts.hpp"
#include "runtime/routing/autoscaler.hpp"
#include "runtime/routing/job_router.hpp"
#include "runtime/service/service_roster.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe::detail {

/// Tells the actor of a router that its `worker_pool` has steps to take.
using resize_atom = caf::atom_constant<caf::atom("resize")>;

/// Knows which workers one branch has, and changes their number (docs/decisions/0051-shed-and-eject-on-evidence.md).
/// It outlives the restarts of the branch. Only a worker that is `serving` gets calls.
///
///   starting -- has started --> serving -- surplus --> draining -- has no calls --> stopping
///    ^    +------------------ surplus ------------------^   |
///    +---------------------- wanted again ------------------+
///
/// Thread-safe: a reload and the spawn function of a supervisor cannot wait for a message.
class worker_pool : public std::enable_shared_from_this<worker_pool> {
 public:
  static constexpr duration step_period = std::chrono::milliseconds(100);
  using child_factory = std::function<supervision::supervised_child(const std::string& id)>;

  struct dependencies {
    std::uint64_t requests_per_worker = 1;
    std::shared_ptr<service_host> host;
    std::shared_ptr<dispatcher> calls;
    std::shared_ptr<worker_starts> starts;
    std::shared_ptr<start_outcome> started;
    logger log;
  };

  explicit worker_pool(dependencies deps) : deps_(std::move(deps)) {}

  [[nodiscard]] static std::string worker_id(std::size_t number) {
    return "worker-" + std::to_string(number);
  }

  /// To be called first, and at each change of the keys, with the result of `override_counts`.
  void configure(const worker_counts& counts);
  [[nodiscard]] std::uint32_t target() const;
  [[nodiscard]] std::uint32_t max_size() const noexcept { return max_size_; }
  /// Takes over the first workers, and returns the spawn function of their supervisor. To be called once.
  [[nodiscard]] supervision::spawn_function adopt(supervision::supervisor_plan plan,
                                                  child_factory make_worker);

  // For the router's actor. From its start and from each `resize_atom` on, it has `step` called once in each
  // `step_period`, by the thread that routes, while `needs_steps`.
  void attach(const caf::actor_addr& router);
  void detach(const caf::actor_addr& router);
  [[nodiscard]] bool needs_steps() const;
  void step(routing::job_router& router);

 private:
  enum class phase : std::uint8_t { starting, serving, draining, stopping };
  struct worker {
    supervision::supervised_child child;
    phase state = phase::starting;
    std::shared_ptr<std::atomic<bool>> is_gone = std::make_shared<std::atomic<bool>>();
  };

  [[nodiscard]] caf::actor spawn_supervisor(supervision::supervisor_plan plan,
                                            supervision::spawn_context& context);
  [[nodiscard]] bool serves(const std::string& id) const;

  // These need the lock.
  void grow(std::size_t missing, routing::worker_set& routed);
  void shrink(std::size_t surplus, const routing::worker_set& routed, time_point now);
  void advance(worker& member, routing::worker_set& routed);
  void set_cordoned(const worker& member, bool is_cordoned, routing::worker_set& routed) const;
  void forget_gone();
  void publish_capacity() const;
  [[nodiscard]] std::size_t count(phase state) const;
  [[nodiscard]] std::string path_of(const worker& member) const;

  const dependencies deps_;
  mutable std::mutex lock_;
  child_factory make_worker_;
  std::map<std::size_t, worker> workers_;  // by their number
  routing::autoscaler scaler_{1, 1, 1};    // until `configure`
  std::atomic<std::uint32_t> max_size_ = 1;
  caf::actor_addr router_;
  actor_slot supervisor_;
  std::string supervisor_path_;
};

}  // namespace troupe::detail

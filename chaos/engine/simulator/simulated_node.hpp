#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "chaos/engine/simulator/modelled_disk.hpp"
#include "chaos/engine/simulator/node_clock.hpp"
#include "chaos/engine/simulator/service_work.hpp"
#include "chaos/engine/simulator/simulated_port.hpp"
#include "chaos/engine/world/decorated_actors.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::chaos {

/// What the nodes of a simulated world share.
struct simulated_environment {
  std::uint64_t seed = 1;
  simulation& sim;
  faulty_world& run;
  decorated_actors& actors;
};

/// One simulated node: the `node_core` of the product with a clock, a thread, a port and a disk of its own. A
/// node that ends is started again, as by its operator, unless it was stopped. Derived classes say which modules it has.
class simulated_node : public node_controls {
 public:
  /// Time until the operator restarts a node that gave up.
  static constexpr duration operator_delay = std::chrono::seconds(1);

  struct setup {
    options settings;
    duration start_time{0};  // from the start of the node until it is up
    simulated_thread::caller_waits caller_waits = simulated_thread::caller_waits::let_time_pass;
    duration clock_lead{0};  // see `simulated_process`
  };

  simulated_node(std::uint32_t number, const simulated_environment& environment, setup chosen);
  ~simulated_node() override { disk_->on_line = nullptr; }

  void start();
  /// Stops the node as a signal would: it first waits for its open requests.
  void stop();
  /// Kills all actors, and never starts again. When they have ended, `release` must follow.
  void abandon();
  void release();

  [[nodiscard]] std::uint32_t number() const noexcept { return number_; }
  /// Whether there is a core. It may be starting or stopping.
  [[nodiscard]] bool exists() const noexcept { return core_ != nullptr; }
  /// Whether the node accepts requests.
  [[nodiscard]] bool is_up() const noexcept { return is_up_; }
  /// The core must exist. Its functions that block are for the thread of the node.
  [[nodiscard]] virtual detail::node_core& core() const noexcept { return *core_; }
  /// Runs a task that may block. The node may have ended before its turn.
  void post(std::function<void()> task) { thread_->post(std::move(task)); }
  [[nodiscard]] simulated_port& port() noexcept { return port_; }
  /// The settings with which the node is started.
  [[nodiscard]] options settings() const { return in_simulation(setup_.settings); }

  /// What the node has done since its last start, to compare with what it reports.
  struct observations {
    std::uint64_t start_number = 0;  // counts the starts, to recognise events of an earlier one
    std::size_t first_event = 0;     // its index in the history
    std::map<std::string, double> warnings;  // log lines of that level or above, by their event
    std::string start_problem = {};          // why this start has failed
  };
  [[nodiscard]] const observations& observed() const noexcept { return observed_; }

  bool crash(duration downtime) override;
  void restart() override;
  bool stop_for(duration downtime) override;
  /// From a crash until the next start. What its modules do while they are destroyed must have no effect.
  [[nodiscard]] bool has_crashed() const noexcept { return has_crashed_; }
  bool pause() override;
  void resume() override { environment_.sim.resume(number_); }
  std::uint64_t leak(std::uint64_t bytes) override { return work_->leak(bytes); }
  [[nodiscard]] node_clock& clock() override { return *clock_; }
  [[nodiscard]] disk_controls& disk() override { return *disk_; }

 protected:
  struct actor_role {
    actor_kind kind = actor_kind::supervisor;
    std::shared_ptr<job_gate> gate = {};  // null unless it is a worker
  };

  // These three run on the thread of the node. An exception of the first two fails the start.
  [[nodiscard]] virtual std::unique_ptr<detail::node_core> make_core(detail::tree_hooks hooks) = 0;
  virtual void on_started() = 0;
  virtual void on_ended(std::unique_ptr<detail::node_core> ended) = 0;
  /// This class knows the actors of the runtime. All others belong to the program.
  [[nodiscard]] virtual actor_role role_of(const std::string& path, const caf::actor& spawned);
  virtual void on_log_line(log_level level, std::string_view event,
                           std::span<const log_field> fields);

  /// Gives these settings the seed, the disk and the port of this node.
  [[nodiscard]] options in_simulation(options wanted) const;
  /// For the next starts.
  void replace_settings(options wanted) { setup_.settings = std::move(wanted); }
  [[nodiscard]] const simulated_environment& environment() const noexcept { return environment_; }
  [[nodiscard]] actor_clock actor_time() const { return {clock_}; }
  [[nodiscard]] const std::shared_ptr<service_work>& work() const noexcept { return work_; }
  /// Records an event of this node that happens now.
  void record(event_record event);

 private:
  void start_core();
  void end_core();
  void post_end();
  void kill();
  caf::actor decorate(const std::string& path, const caf::actor& spawned);
  void on_ready(std::uint64_t start_number);
  void on_end(std::uint64_t start_number, const caf::error& reason);
  void plan_next_start();
  void record_lifecycle(std::uint64_t start_number, const supervision::lifecycle_event& event);

  const simulated_environment environment_;
  const std::uint32_t number_;
  setup setup_;
  const std::shared_ptr<node_clock> clock_;
  const std::shared_ptr<modelled_disk> disk_;
  const std::shared_ptr<simulated_thread> thread_;
  const std::shared_ptr<service_work> work_;
  simulated_port port_;
  std::unique_ptr<detail::node_core> core_;  // null while the node is down
  observations observed_;
  bool is_up_ = false;
  bool has_crashed_ = false;
  bool stopping_ = false;  // its end is expected
  // Time from an expected end to the next start. Empty if the node shall not be started again.
  std::optional<duration> restart_delay_;
};

}  // namespace troupe::chaos

#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "chaos/discovery/simulator/breaker_watch.hpp"
#include "chaos/discovery/simulator/modelled_store.hpp"
#include "chaos/discovery/simulator/node_actors.hpp"
#include "chaos/discovery/simulator/simulated_stages.hpp"
#include "chaos/engine/simulator/modelled_disk.hpp"
#include "chaos/engine/simulator/node_clock.hpp"
#include "chaos/engine/simulator/simulated_port.hpp"
#include "chaos/engine/world/decorated_actors.hpp"

namespace troupe::chaos {

/// What the nodes of a simulated world share.
struct simulated_environment {
  const world_options& options;
  simulation& sim;
  world& run;
  decorated_actors& actors;
  simulated_stages& stages;
  network& links;
  modelled_store& store;
  // Returns the source from which a node that is starting gets the cache entries of another one.
  std::function<warm_source(std::uint32_t node)> warm_from_peer;
};

/// One node of a simulated cluster: the node of the product with a clock, a thread, a port and a disk of its own. A
/// node that ends is started again, as by its operator, unless it was stopped.
class simulated_node final : public node_controls {
 public:
  /// From the start of a node until it is ready.
  static constexpr duration start_time = std::chrono::milliseconds(50);

  simulated_node(std::uint32_t number, simulated_environment& environment);
  ~simulated_node() override { disk_->on_line = nullptr; }

  void start();
  /// Stops the node as a signal would: it first waits for its open requests.
  void stop();
  /// Ends all actors at once and for good.
  void destroy();

  /// Whether there are actors of this node. They may be starting or stopping.
  [[nodiscard]] bool exists() const noexcept { return actors_ != nullptr; }
  /// Whether the node accepts requests.
  [[nodiscard]] bool is_up() const noexcept { return is_up_; }
  /// The actors of this node, which must exist.
  [[nodiscard]] node_actors& actors() const noexcept { return *actors_; }
  /// Runs a task that may block, unless the node has ended before its turn. Then it gets null.
  void post(std::function<void(detail::discovery_core*)> task);
  [[nodiscard]] simulated_port& port() noexcept { return port_; }
  /// The settings with which the node is started.
  [[nodiscard]] options settings() const;

  struct cache_setup {
    cache_section settings;
    warm_source warm_from = {};
  };
  /// From its next start, the node has this cache. `nullopt` means that of the scenario.
  void replace_cache_setup(std::optional<cache_setup> setup) { cache_setup_ = std::move(setup); }

  /// What the node has done since its last start, to compare with what it reports.
  struct observations {
    std::uint64_t start_number = 0;  // counts the starts, to recognise events of an earlier one
    std::size_t first_event = 0;     // its index in the history
    std::map<std::string, double> warnings;  // log lines of that level or above, by their event
  };
  [[nodiscard]] const observations& observed() const noexcept { return observed_; }

  bool crash(duration downtime) override;
  void restart() override;
  bool pause() override;
  void resume() override { environment_.sim.resume(number_); }
  std::uint64_t leak(std::uint64_t bytes) override { return leaked_bytes_ += bytes; }
  bool invalidate_cache() override;
  bool order_breakers(breaker_order order) override;
  [[nodiscard]] node_clock& clock() override { return *clock_; }
  [[nodiscard]] disk_controls& disk() override { return *disk_; }

 private:
  void start_core();
  void end_core();
  [[nodiscard]] detail::node_parts node_parts();
  void on_log_line(log_level level, std::string_view event, std::span<const log_field> fields);
  caf::actor decorate(const std::string& path, const caf::actor& spawned);
  void check_stage_start(const std::string& stage, time_point deadline);
  void on_ready(std::uint64_t start_number);
  void on_end(std::uint64_t start_number, const caf::error& reason);
  void plan_next_start();
  void record_lifecycle(std::uint64_t start_number, const supervision::lifecycle_event& event);
  /// Records an event of this node that happens now.
  void record(event_record event);

  simulated_environment& environment_;
  const std::uint32_t number_;
  const std::shared_ptr<node_clock> clock_;
  const std::shared_ptr<modelled_disk> disk_;
  const std::shared_ptr<simulated_thread> thread_;
  simulated_port port_;
  breaker_watch breakers_;
  std::unique_ptr<node_actors> actors_;  // null while the node is down
  observations observed_;
  bool is_up_ = false;
  bool stopping_ = false;  // its end is expected
  // Time from an expected end to the next start. Empty if the node shall not be started again.
  std::optional<duration> restart_delay_;
  std::uint64_t leaked_bytes_ = 0;
  std::optional<cache_setup> cache_setup_;
};

}  // namespace troupe::chaos

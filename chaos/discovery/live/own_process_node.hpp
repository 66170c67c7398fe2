#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <thread>

#include "chaos/discovery/live/live_actors.hpp"
#include "chaos/discovery/world/discovery_core.hpp"

namespace troupe::chaos {

/// A whole node in this process, with real threads and the real stages. It cannot be killed,
/// because its threads cannot, so a node that shall crash is stopped in an orderly way.
class own_process_node final : public node_controls {
 public:
  own_process_node(std::uint32_t number, options settings, faulty_world& world,
                   live_actors& actors);
  ~own_process_node() override;

  void start();
  /// Starts the node again, as its operator would do, if it has given up.
  void restart_if_dead();
  /// Stops the node for good on the returned thread, because it waits for its open requests. The
  /// thread is not joinable if the node is down.
  [[nodiscard]] std::thread stop();

  [[nodiscard]] bool is_up() const noexcept { return instance_ != nullptr; }
  /// The node, which must be up.
  [[nodiscard]] detail::discovery_core& instance() const noexcept { return *instance_; }
  /// How many starts of this node have left actors behind.
  [[nodiscard]] std::size_t starts_with_actors_left() const;

  bool crash(duration downtime) override;
  std::uint64_t leak(std::uint64_t bytes) override;
  void free_leaked() override;

 private:
  [[nodiscard]] detail::node_parts node_parts(std::uint64_t start_number);
  [[nodiscard]] worker::stage_table stages(std::shared_ptr<const worker::stage_table> real_stages);
  caf::actor decorate(const std::string& path, const caf::actor& spawned);
  void record_lifecycle(std::uint64_t start_number, const supervision::lifecycle_event& event);
  void end(duration downtime, const std::string& reason);
  /// Records an event of this node that happens now.
  void record(event_record event);

  const std::uint32_t number_;
  const options settings_;
  faulty_world& world_;
  live_actors& actors_;
  std::shared_ptr<detail::discovery_core> instance_;  // null while the node is down
  std::uint64_t start_number_ = 0;                    // counts the starts
  bool stopping_ = false;
  std::thread end_thread_;                        // stops the previous instance
  std::atomic<std::size_t> left_behind_ = 0;      // previous instances with running actors
  std::atomic<std::uint64_t> worker_starts_ = 0;  // distinguishes the incarnations of workers
  std::deque<std::string> leaked_;
};

}  // namespace troupe::chaos

#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/world/world.hpp"
#include "chaos/live/node_process.hpp"
#include "chaos/live/watchdog.hpp"

namespace troupe::chaos {

/// What the child processes of one run share.
struct child_environment {
  world& run;
  watchdog& cleanup;
  std::filesystem::path troupe;   // the program
  disk_controls* disk = nullptr;  // for the logs of all nodes; null if they write none
};

/// A node that runs as a child process. When it ends, it is started again, unless it was stopped.
class child_node final : public node_controls {
 public:
  /// `arguments` are those of the program.
  child_node(std::uint32_t number, std::vector<std::string> arguments,
             child_environment& environment, process_surroundings surroundings = {})
      : number_(number),
        arguments_(std::move(arguments)),
        surroundings_(std::move(surroundings)),
        environment_(environment) {}

  void start();
  /// Ends the process in an orderly way and for good.
  void stop();

  /// See `node_process::adopt`.
  void adopt(pid_t node) {
    if (process_) process_->adopt(node);
  }
  /// For a node that does not print where it listens.
  void note_url(const std::string& url) { on_ready(start_number_, url); }
  /// A fault is about to end the process from within.
  void expect_end(duration downtime) {
    downtime_ = downtime;
    is_restarting_ = false;
  }

  /// Whether there is a process, ready or not.
  [[nodiscard]] bool is_running() const noexcept { return process_ != nullptr; }
  /// Where the node accepts requests. Empty until it is ready.
  [[nodiscard]] const std::string& url() const noexcept { return url_; }
  /// 0 while there is none.
  [[nodiscard]] pid_t process() const noexcept { return process_ ? process_->process() : 0; }
  [[nodiscard]] bool is_paused() const noexcept { return pause_ticket_ != 0; }

  bool crash(duration downtime) override;
  bool stop_for(duration downtime) override;
  bool pause() override;
  void resume() override;
  [[nodiscard]] disk_controls& disk() override {
    return environment_.disk == nullptr ? node_controls::disk() : *environment_.disk;
  }

 private:
  void on_ready(std::uint64_t start_number, const std::string& url);
  void on_end(std::uint64_t start_number, const node_process::ending& end);
  /// Records an event of this node that happens now.
  void record(event_record event);

  const std::uint32_t number_;
  const std::vector<std::string> arguments_;
  const process_surroundings surroundings_;
  child_environment& environment_;
  std::unique_ptr<node_process> process_;  // null while the node is down
  std::string url_;
  std::uint64_t start_number_ = 0;    // counts the starts
  std::uint64_t pause_ticket_ = 0;    // ticket of the watchdog; 0 means not paused
  std::optional<duration> downtime_;  // after an expected end; empty if none is expected
  bool stopping_ = false;
  bool is_restarting_ = false;  // in an orderly way
};

}  // namespace troupe::chaos

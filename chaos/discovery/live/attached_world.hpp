#pragma once

#include <sys/types.h>

#include <string>
#include <utility>

#include "chaos/discovery/live/node_protocol.hpp"
#include "chaos/live/live_world.hpp"

namespace troupe::chaos {

/// A node that was not started by this program. It can only be paused.
class attached_node final : public node_controls {
 public:
  explicit attached_node(watchdog& cleanup) : cleanup_(cleanup) {}
  ~attached_node() override;

  /// Returns false if there is no such process on this machine.
  [[nodiscard]] bool attach(pid_t process);
  [[nodiscard]] bool is_paused() const noexcept { return pause_ticket_ != 0; }

  bool pause() override;
  void resume() override;

 private:
  watchdog& cleanup_;
  int process_handle_ = -1;  // a pidfd
  pid_t process_id_ = 0;
  std::uint64_t pause_ticket_ = 0;  // ticket of the watchdog; 0 means not paused
};

/// One node that already runs on this machine and was not started by this program. It can be paused
/// and put under load, but is never stopped. The node must allow this: in its configuration, and
/// only to callers that know its key.
class attached_world final : public live_world, public discovery_nodes {
 public:
  /// `url` has the form "http://127.0.0.1:8080". `key` is the node's chaos key. `token` is the
  /// bearer token from its http.token_file, or empty.
  attached_world(std::uint64_t seed, std::string url, std::string key, const std::string& token)
      : live_world(seed, 1), endpoint_{std::move(url)}, key_(std::move(key)) {
    if (!token.empty()) endpoint_.headers.emplace_back("Authorization", "Bearer " + token);
  }
  ~attached_world() override { faults().switch_all_off(); }

  [[nodiscard]] std::vector<fault_target> existing_targets() const override {
    return {{1, "", actor_kind::supervisor}};
  }
  [[nodiscard]] node_controls& node(std::uint32_t) override { return node_; }

  /// Throws std::runtime_error if the node rejects this, with the node's error message.
  void start() override;
  void stop() override {}
  void submit(std::uint32_t node, discovery_request request,
              outcome_callback done) override;

  [[nodiscard]] std::size_t actors_running() override { return 0; }
  [[nodiscard]] open_jobs count_jobs() override;

 private:
  node_endpoint endpoint_;
  const std::string key_;
  attached_node node_{fault_watchdog()};
  // Declared last to be destroyed first, because its callbacks use the other members.
  http::transfer_loop client_;
};

}  // namespace troupe::chaos

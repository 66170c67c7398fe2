#pragma once

#include <nlohmann/json_fwd.hpp>

#include "chaos/live/child_node.hpp"
#include "chaos/live/loopback.hpp"

namespace troupe::chaos {

/// The options with which a node has added a service.
struct reported_service {
  std::uint32_t workers = 1;
  std::uint32_t batch_size = 1;
  bool is_isolated = false;
  bool is_blocking = false;
  bool has_breaker = false;
  duration deadline{0};
  duration hang_time{0};
};

/// A request with `detail::poisoned_trace` at a worker. Without a poison it does no harm.
struct marked_arrival {
  fault_target worker;
  duration time_left{0};
};

/// The poison of a run, which all its nodes share.
struct live_poison {
  std::optional<request_poison> current;
  std::optional<std::uint64_t> key_hash = {};  // of the key whose timers it has hit
  std::optional<marked_arrival> first_arrival = {};
};

/// The harness's side of the `detail::fault_agent` of one node, over all starts of that node. It sends the orders,
/// counts their effects, and decides what the agent asks.
class node_agent {
 public:
  struct running_actor {
    std::uint64_t starts = 0;
    bool is_isolated = false;
    bool is_starting = false;  // Its process has sent no hello.
  };

  node_agent(std::uint32_t number, world& run, child_node& node, live_poison& poison)
      : number_(number), run_(run), node_(node), poison_(poison) {}

  /// Takes the whole lines out of `unread`.
  void receive(const std::shared_ptr<loopback::connection>& sender, std::string& unread);

  // See `actor_controls`. `nullopt` takes a defect back.
  bool kill(const std::string& path);
  bool plant(const std::string& path, std::optional<process_defect> defect,
             std::function<void()> on_effect);
  bool sicken(const std::string& path, const std::optional<worker_sickness>& sickness);
  void end_hangs();
  /// `actors` has the response soon afterwards.
  void list_actors();

  [[nodiscard]] bool has_connected() const noexcept { return link_ != nullptr; }
  // Both are by path.
  [[nodiscard]] const std::map<std::string, running_actor>& actors() const { return actors_; }
  [[nodiscard]] const std::map<std::string, reported_service>& services() const {
    return services_;
  }

 private:
  void send(const nlohmann::json& message);
  void accept(const nlohmann::json& message);
  void note_listening(std::uint16_t port);
  void note_actors(const nlohmann::json& running);
  [[nodiscard]] std::optional<process_defect> decide_poison(const nlohmann::json& question);

  const std::uint32_t number_;
  world& run_;
  child_node& node_;
  live_poison& poison_;
  std::shared_ptr<loopback::connection> link_;
  pid_t listening_process_ = 0;
  std::map<std::string, running_actor> actors_;
  std::map<std::string, reported_service> services_;
  std::map<std::string, std::function<void()>> on_planted_;  // by path
  std::map<std::string, std::function<void()>> on_sick_request_;
};

}  // namespace troupe::chaos

#pragma once

#include <troupe/caf_node.hpp>
#include <troupe/module.hpp>

#include "runtime/bridge/handle_table.hpp"
#include "runtime/bridge/outgoing_calls.hpp"
#include "runtime/bridge/remote_link.hpp"
#include "runtime/bridge/watch_table.hpp"

namespace troupe::bridge {

/// Counts the objects that `add` has returned, for as long as they exist. Thread-safe.
class counter {
 public:
  [[nodiscard]] std::shared_ptr<const void> add() const { return shared_; }
  [[nodiscard]] std::size_t value() const noexcept {
    return static_cast<std::size_t>(shared_.use_count() - 1);
  }

 private:
  const std::shared_ptr<const void> shared_ = std::make_shared<char>();
};

/// A CAF actor or a group to which the node sends. It has one of `link`, `actor` and `group`.
struct destination {
  std::string name;
  std::shared_ptr<detail::lost_messages> losses;
  remote_link* link = nullptr;
  caf::actor actor = {};
  caf::group group = {};
  bool is_group = false;

  [[nodiscard]] std::string description() const {
    return (is_group ? "the CAF group " : "the CAF actor ") + name;
  }
};

/// What the module "caf" runs, and its handles share. Its functions are thread-safe unless they say otherwise.
class node_parts {
 public:
  static constexpr std::size_t max_groups = 10'000;

  /// Throws std::runtime_error for invalid settings.
  explicit node_parts(const module_context& node);

  void start(const module_context& node);
  /// After `inbox::drain`: closes all ports and connections, and releases all handles of actors.
  void close();

  // These throw std::invalid_argument for an unknown name.
  [[nodiscard]] destination peer(const std::string& name);
  [[nodiscard]] destination group(const caf_node::group_name& name);
  [[nodiscard]] caf::strong_actor_ptr forwarding_address(const std::string& name);
  void set_membership(const caf_node::group_name& name, const caf::actor& member, bool joins);

  /// For the I/O thread. See `remote_link::use`.
  void use(const destination& target, remote_link::user function) const;
  [[nodiscard]] std::vector<component_health> health_report() const;

  const caf_settings settings;
  const logger log;
  const std::shared_ptr<detail::service_host> host;
  const std::shared_ptr<detail::lost_messages> losses;  // of receivers without a name
  const std::shared_ptr<basp_system> basp;
  const counter unsent;
  const counter open_calls;
  const counter open_watches;
  // These three belong to the I/O thread.
  outgoing_calls calls{*basp};
  watch_table watches{*basp};
  inbox waiting{*basp, calls};
  const std::shared_ptr<handle_table> handles =
      std::make_shared<handle_table>(basp, waiting, settings.deadline);

 private:
  /// An actor of `caf.connect`, or a group with a name.
  struct named_link {
    std::optional<remote_link> link;
    std::shared_ptr<detail::lost_messages> losses;
    caf::strong_actor_ptr forwarder = {};
    std::atomic<bool> is_up = false;
    // These two belong to the I/O thread.
    std::set<caf::actor_addr> members = {};
    std::string logged_problem = {};
  };

  void add_peer(const std::string& name, const std::string& address);
  [[nodiscard]] named_link& find_peer(const std::string& name);
  [[nodiscard]] named_link& find_group(const std::string& name);
  void ask_for_group(remote_link& peer, const std::string& name, const remote_link::user& done);
  [[nodiscard]] remote_link::rules rules_for(named_link& entry, const std::string& name);
  void repeat(duration period, std::function<void()> task);

  std::map<std::string, named_link> peers_;  // Only the constructor adds to it.
  mutable std::mutex lock_;                  // for the next, and for the forwarders
  std::map<std::string, named_link> groups_;
};

}  // namespace troupe::bridge

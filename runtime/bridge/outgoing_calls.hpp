#pragma once

#include <troupe/module/open_requests.hpp>

#include <unordered_set>

#include "runtime/bridge/basp_system.hpp"

namespace troupe::bridge {

/// Puts the name of a CAF actor or its node, such as "the CAF node 127.0.0.1:7200", in front of the text.
[[nodiscard]] error error_of_peer(std::string_view peer, error reason);
/// The error of a call or a watch whose CAF actor has ended.
[[nodiscard]] error end_of_actor(const basp_system& basp, const caf::node_id& node,
                                 const caf::error& reason);

/// The open requests to CAF actors. CAF does not respond to those whose connection has ended, and knows no deadlines, so
/// this table does. To be used on the I/O thread.
class outgoing_calls {
 public:
  explicit outgoing_calls(basp_system& basp) : basp_(basp) {}

  /// Returns the key of the call, which then needs `send` or `fail`. These have no effect on one that has ended.
  [[nodiscard]] std::uint64_t open(std::string peer, time_point deadline,
                                   detail::bridge_callback done);
  void send(std::uint64_t key, const result<caf::actor>& target, const caf::message& request);
  void fail(std::uint64_t key, const error& reason);

  /// Those to which open calls were sent.
  [[nodiscard]] std::vector<caf::node_id> awaited_nodes() const;
  void close();

 private:
  struct open_call {
    std::string peer;
    detail::bridge_callback done;
    caf::actor_addr target = {};  // once it is sent

    void deliver(result<caf::message> response) const { done(std::move(response)); }
    void deliver(const caf::error& reason) const { done(to_error(reason)); }
  };

  void finish(std::uint64_t key, result<caf::message> response);
  void receive(caf::mailbox_element& response);
  void arm(time_point due);
  [[nodiscard]] error translated(const caf::error& reason) const;

  basp_system& basp_;
  open_requests<open_call> open_;  // Their keys are the ids of the messages.
  // For each actor that has got a call, until it ends. A dead handle equals the one that follows it after a new
  // connection, so they differ only by their addresses in memory.
  std::unordered_map<const caf::actor_control_block*, std::unordered_set<std::uint64_t>> by_target_;
  std::map<caf::node_id, std::size_t> by_node_;
  caf::strong_actor_ptr self_;  // one for all requests, because BASP never forgets a sender
  time_point next_sweep_ = time_point::max();
};

}  // namespace troupe::bridge

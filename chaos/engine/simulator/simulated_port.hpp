#pragma once

#include <troupe/http.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/simulator/simulated_thread.hpp"
#include "runtime/http/http_server.hpp"
#include "runtime/http/server_state.hpp"

namespace troupe::chaos {

/// One connection to a simulated node, as its client sees it.
struct simulated_socket {
  struct response {
    std::string bytes;
    time_point time;
  };

  std::vector<response> responses;
  std::optional<time_point> ended;  // when the server said that nothing more will come
  bool is_reset = false;            // its process has ended
  bool reads = true;                // false: the client takes nothing from the network
  // Is called once, after `ended` or `is_reset` was set. May be empty.
  std::function<void()> on_end;

  // These belong to the port.
  std::uint64_t id = 0;
  std::string unread;
  bool has_left = false;
  bool is_broken = false;
  bool is_receiving = false;
  bool is_sending = false;
  bool is_closed = false;
};

using socket_ptr = std::shared_ptr<simulated_socket>;

/// The HTTP port of a simulated node. The decisions of the server and its handlers are those of the
/// product; sockets and threads are modelled. The token of each role is the name of the role, unless the node
/// is started with `http.token_file`.
class simulated_port {
 public:
  simulated_port(simulation& simulation, std::shared_ptr<simulated_thread> thread)
      : simulation_(simulation), thread_(std::move(thread)) {}

  /// Starts the server of the node's next start.
  [[nodiscard]] http::server_factory server_factory();

  /// Returns null if no server listens.
  [[nodiscard]] socket_ptr connect(const std::string& address);
  void write(const socket_ptr& socket, std::string_view bytes);
  /// The client closes its sending side.
  void leave(const socket_ptr& socket);
  /// The client resets its connection.
  void abort(const socket_ptr& socket);
  /// The process has been killed: no client gets anything any more.
  void reset_all();

  /// What the current server has done, to compare with its metrics.
  struct totals {
    std::map<int, double> responses;  // by status
    double connections = 0;           // that are open
    double broken = 0;                // connections that their clients have reset
    http::server_state::held_by_requests held = {};
  };
  [[nodiscard]] totals count() const;

 private:
  class event_loop;
  class server;

  simulation& simulation_;
  std::shared_ptr<simulated_thread> thread_;
  std::weak_ptr<event_loop> loop_;
};

}  // namespace troupe::chaos

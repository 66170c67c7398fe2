#pragma once

#include <deque>
#include <list>
#include <mutex>
#include <thread>

#include "runtime/grpc/client/client_session.hpp"
#include "runtime/grpc/client/server_socket.hpp"

namespace troupe::grpc_client {

/// By the clock of channels.
[[nodiscard]] time_point deadline_after(duration timeout);

/// Carries any number of exchanges to one server, on one thread. It connects when one waits. After GOAWAY new ones take a new
/// connection, while the old one finishes its own. After a failed connection they fail at once, for a pause that grows.
class channel {
 public:
  channel(server_address address, grpc_target target);

  /// Thread-safe, and does not block. `done` is called on the channel's thread, or destroyed if the channel ends first.
  void start(exchange request);

 private:
  struct connection {
    connection(const server_address& address, const grpc_target& target, time_point now);

    [[nodiscard]] error read(time_point now);
    [[nodiscard]] error write();

    server_socket socket;
    client_session session;
    std::string output;
    time_point started;
    bool is_open = false;
    bool was_usable = false;
    error failure;
  };
  struct wake_signal {
    wake_signal();
    wake_signal(const wake_signal&) = delete;
    wake_signal& operator=(const wake_signal&) = delete;
    ~wake_signal();

    const int descriptor;
  };

  void run(const std::stop_token& stop);
  void take_arrivals(time_point now);
  void admit(connection& newest, time_point now);
  /// Returns whether the connection has ended.
  bool collect(connection& open, time_point now);
  void connect_if_needed(time_point now);
  void wait(time_point now);

  const server_address address_;
  const grpc_target target_;
  const wake_signal wake_;
  std::mutex lock_;  // for `arrivals_`
  std::vector<exchange> arrivals_;
  std::deque<exchange> waiting_;
  std::list<connection> connections_;  // All but the last are draining.
  std::uint32_t failures_ = 0;         // of connections in a row
  std::string last_failure_;
  time_point next_connection_;
  std::jthread thread_;
};

}  // namespace troupe::grpc_client

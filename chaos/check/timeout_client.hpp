#pragma once

#include <list>

#include "chaos/kit/http_clients.hpp"

namespace troupe::chaos {

/// Calls as most HTTP libraries do: it keeps its timeout to itself, and closes the connection when that has passed.
/// The other clients of a live run send `Connection: close`, and wait as long as the server does.
class timeout_client {
 public:
  /// Callbacks run while the clock does, which must not run once this object is gone.
  timeout_client(run_clock& clock, duration timeout);
  ~timeout_client();
  timeout_client(const timeout_client&) = delete;
  timeout_client& operator=(const timeout_client&) = delete;

  /// Sends to a port of 127.0.0.1. `done` gets `deadline_exceeded` after the timeout, and `unavailable` if the
  /// connection ends before the response does. Throws std::system_error if there are no more sockets.
  void request(std::uint16_t port, const http_request& sent, http_clients::callback done);

 private:
  struct open_call {
    int socket;
    time_point deadline;
    http_clients::callback done;
    std::string unsent;
    std::string received = {};

    /// Writes and reads what the socket allows. Returns the outcome once there is one.
    [[nodiscard]] std::optional<result<http_response>> transfer();
  };

  void poll_sockets();

  run_clock& clock_;
  const duration timeout_;
  std::list<open_call> calls_;
};

}  // namespace troupe::chaos

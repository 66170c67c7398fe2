#include "chaos/kit/simulated_client.hpp"

#include <utility>

#include "chaos/kit/http_text.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::chaos {

void send_http(simulated_port& port, const http_request& sent,
               std::move_only_function<void(result<http_response>)> done) {
  const auto socket = port.connect("127.0.0.1");
  if (!socket) return done(error{errc::unavailable, "the node is not running"});
  // The socket gives this function away at its end, so they do not keep each other alive.
  socket->on_end = [&port, socket, done = copyable(std::move(done))] {
    port.leave(socket);
    if (socket->responses.empty()) {
      return done(error{errc::unavailable, "the connection has ended without a response"});
    }
    done(response_in(socket->responses.back().bytes));
  };
  port.write(socket, bytes_of(sent));
}

}  // namespace troupe::chaos

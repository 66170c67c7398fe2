#include "chaos/check/timeout_client.hpp"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <system_error>

#include "chaos/kit/http_text.hpp"

namespace troupe::chaos {
namespace {

// With this header, a node takes a closed connection for one whose client still reads.
std::string with_keep_alive(std::string request) {
  constexpr std::string_view header = "\r\nConnection: close";
  return request.erase(request.find(header), header.size());
}

std::optional<http_response> complete_response_in(const std::string& bytes) {
  if (!is_whole_response(bytes)) return std::nullopt;
  http_response response = response_in(bytes);
  const http_request head{.headers = response.headers};
  if (head.header("Transfer-Encoding") && !bytes.ends_with("\r\n0\r\n\r\n")) return std::nullopt;
  return response;
}

}  // namespace

timeout_client::timeout_client(run_clock& clock, duration timeout)
    : clock_(clock), timeout_(timeout) {
  poll_sockets();
}

timeout_client::~timeout_client() {
  for (const open_call& call : calls_) ::close(call.socket);
}

void timeout_client::request(std::uint16_t port, const http_request& sent,
                             http_clients::callback done) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (socket < 0)
    throw std::system_error(errno, std::generic_category(), "the harness cannot open a socket");
  const sockaddr_in server{.sin_family = AF_INET,
                           .sin_port = htons(port),
                           .sin_addr = {htonl(INADDR_LOOPBACK)},
                           .sin_zero = {}};
  // If this fails, now or later, so does the first read.
  std::ignore = ::connect(socket, reinterpret_cast<const sockaddr*>(&server), sizeof server);
  calls_.push_back({.socket = socket,
                    .deadline = clock_.now() + timeout_,
                    .done = std::move(done),
                    .unsent = with_keep_alive(bytes_of(sent))});
}

// A server may respond before it has read all, so an error of the write does not end the call.
std::optional<result<http_response>> timeout_client::open_call::transfer() {
  ssize_t size = unsent.empty() ? 0 : ::send(socket, unsent.data(), unsent.size(), MSG_NOSIGNAL);
  if (size > 0) unsent.erase(0, static_cast<std::size_t>(size));
  std::array<char, 16'384> buffer{};
  while ((size = ::recv(socket, buffer.data(), buffer.size(), 0)) > 0)
    received.append(buffer.data(), static_cast<std::size_t>(size));
  const bool is_open = size < 0 && errno == EAGAIN;
  if (std::optional<http_response> response = complete_response_in(received))
    return result<http_response>(*std::move(response));
  if (is_open) return std::nullopt;
  return result<http_response>(
      error{errc::unavailable, "the connection has ended without a response"});
}

void timeout_client::poll_sockets() {
  clock_.call_after(std::chrono::milliseconds(1), [this] { poll_sockets(); });
  std::vector<pollfd> sockets;
  sockets.reserve(calls_.size());
  for (const open_call& call : calls_)
    sockets.push_back(
        {call.socket, static_cast<short>(call.unsent.empty() ? POLLIN : POLLIN | POLLOUT), 0});
  ::poll(sockets.data(), sockets.size(), 0);  // After a signal, the next round has the events.
  auto next = calls_.begin();
  for (const pollfd& polled : sockets) {
    const auto call = next++;
    std::optional<result<http_response>> outcome =
        polled.revents == 0 ? std::nullopt : call->transfer();
    if (!outcome && clock_.now() < call->deadline) continue;
    const http_clients::callback done = std::move(call->done);
    ::close(call->socket);
    calls_.erase(call);
    done(std::move(outcome).value_or(error{errc::deadline_exceeded, "the client has timed out"}));
  }
}

}  // namespace troupe::chaos

#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

namespace troupe::http {

/// A TCP connection to a port of this machine that sends exactly the given bytes, to imitate
/// clients that misbehave.
class raw_client {
 public:
  explicit raw_client(std::uint16_t port)
      : socket_(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in server{};
    server.sin_family = AF_INET;
    server.sin_port = htons(port);
    server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    connected_ = connect(socket_, reinterpret_cast<const sockaddr*>(&server), sizeof(server)) == 0;
  }
  raw_client(const raw_client&) = delete;
  raw_client& operator=(const raw_client&) = delete;
  ~raw_client() { close(socket_); }

  [[nodiscard]] bool connected() const noexcept { return connected_; }

  /// Returns false if the server has closed the connection.
  bool send(std::string_view bytes) {
    while (!bytes.empty()) {
      const auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent <= 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
    return true;
  }

  /// Returns everything that arrives until the server closes the connection.
  std::string receive() {
    std::string received;
    while (read_some(received)) {
    }
    return received;
  }

  /// Receives until `end` has arrived or the server closes the connection.
  std::string receive_until(std::string_view end) {
    std::string received;
    while (received.find(end) == std::string::npos && read_some(received)) {
    }
    return received;
  }

  bool read_some(std::string& out) {
    std::array<char, 16384> buffer{};
    const auto size = recv(socket_, buffer.data(), buffer.size(), 0);
    if (size > 0) out.append(buffer.data(), static_cast<std::size_t>(size));
    return size > 0;
  }

 private:
  int socket_;
  bool connected_ = false;
};

struct raw_response {
  int status = 0;
  std::string head;
  std::string body;

  /// Returns the value of a header, or "" if there is none.
  [[nodiscard]] std::string header(const std::string& name) const {
    const auto position = head.find("\r\n" + name + ": ");
    if (position == std::string::npos) return "";
    const auto begin = position + name.size() + 4;
    return head.substr(begin, head.find("\r\n", begin) - begin);
  }
};

inline raw_response parse_response(const std::string& bytes) {
  raw_response response;
  const auto split = bytes.find("\r\n\r\n");
  if (split == std::string::npos) return response;
  response.head = bytes.substr(0, split + 2);
  response.body = bytes.substr(split + 4);
  response.status = std::atoi(response.head.substr(response.head.find(' ') + 1, 3).c_str());
  return response;
}

/// Sends the bytes and returns the response.
inline raw_response send_raw(std::uint16_t port, std::string_view request) {
  raw_client client(port);
  client.send(request);
  return parse_response(client.receive());
}

inline raw_response send_request(std::uint16_t port, const std::string& method,
                                 const std::string& path, const std::string& headers = "",
                                 const std::string& request_body = "") {
  auto request =
      method + " " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers;
  if (method == "POST")
    request += "Content-Length: " + std::to_string(request_body.size()) + "\r\n";
  return send_raw(port, request + "\r\n" + request_body);
}

}  // namespace troupe::http

#pragma once

#include <gtest/gtest.h>
#include <poll.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <tuple>

#include "tests/runtime/discovery/cache/real_redis.hpp"

namespace troupe::test {

/// A TCP server on loopback that the test plays step by step, with one connection at a time. A step
/// fails the test if the client does nothing for 20 s.
class scripted_server {
 public:
  scripted_server() { std::tie(listener_, port_) = listen_anywhere(); }
  ~scripted_server() {
    hang_up();
    close(listener_);
  }
  scripted_server(const scripted_server&) = delete;
  scripted_server& operator=(const scripted_server&) = delete;

  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }

  void accept_connection() {
    hang_up();
    if (wait_for_input(listener_)) connection_ = accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
  }
  void hang_up() {
    if (connection_ >= 0) close(std::exchange(connection_, -1));
  }
  /// Returns the next bytes, at most `max_bytes`, or none if the client has closed the connection.
  [[nodiscard]] std::string receive(std::size_t max_bytes) const {
    if (connection_ < 0 || !wait_for_input(connection_)) return {};
    std::string out(std::min<std::size_t>(max_bytes, 64U << 10U), '\0');
    const auto size = recv(connection_, out.data(), out.size(), 0);
    out.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
    return out;
  }
  void respond(std::string_view bytes) const {
    send(connection_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }

 private:
  static bool wait_for_input(int descriptor) {
    pollfd file{descriptor, POLLIN, 0};
    if (poll(&file, 1, 20'000) == 1) return true;
    ADD_FAILURE() << "the client does nothing";
    return false;
  }

  int listener_ = -1;
  int connection_ = -1;
  std::uint16_t port_ = 0;
};

}  // namespace troupe::test

#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/free_port.hpp"

namespace troupe::test {

/// Returns a TCP socket that listens on a free port of the loopback address, and that port.
inline std::pair<int, std::uint16_t> listen_anywhere() {
  const int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in socket_address{};
  socket_address.sin_family = AF_INET;
  socket_address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof socket_address;
  auto* const address = reinterpret_cast<sockaddr*>(&socket_address);
  if (bind(descriptor, address, size) != 0 || listen(descriptor, 16) != 0 ||
      getsockname(descriptor, address, &size) != 0) {
    close(descriptor);
    return {-1, 0};
  }
  return {descriptor, ntohs(socket_address.sin_port)};
}

/// A redis-server of the Debian package, on loopback, which writes nothing to disk. It ends with
/// this object.
class real_redis {
 public:
  explicit real_redis(std::vector<std::string> extra_arguments = {})
      : port_(free_port()), extra_arguments_(std::move(extra_arguments)) {
    start();
  }
  ~real_redis() { end(); }
  real_redis(const real_redis&) = delete;
  real_redis& operator=(const real_redis&) = delete;

  [[nodiscard]] static bool is_installed() {
    return std::filesystem::exists("/usr/bin/redis-server");
  }
  [[nodiscard]] std::uint16_t port() const noexcept { return port_; }

  /// Starts the server on the same port, without data.
  void start() {
    std::vector<std::string> words{
        "redis-server", "--port", std::to_string(port_), "--bind",   "127.0.0.1", "--save", "",
        "--appendonly", "no",     "--logfile",           "/dev/null"};
    words.insert(words.end(), extra_arguments_.begin(), extra_arguments_.end());
    std::vector<char*> arguments;
    for (auto& word : words) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    process_ = fork();
    if (process_ == 0) {
      execv("/usr/bin/redis-server", arguments.data());
      _exit(127);
    }
  }
  void end() {
    if (process_ <= 0) return;
    resume();
    kill(process_, SIGKILL);
    waitpid(process_, nullptr, 0);
    process_ = 0;
  }
  /// Suspends the server: it accepts connections but never answers.
  void stall() const { kill(process_, SIGSTOP); }
  void resume() const { kill(process_, SIGCONT); }

 private:
  std::uint16_t port_;
  std::vector<std::string> extra_arguments_;
  pid_t process_ = 0;
};

}  // namespace troupe::test

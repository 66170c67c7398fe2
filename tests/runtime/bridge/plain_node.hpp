#pragma once

#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <vector>

#include "tests/support/paths.hpp"

namespace troupe::test {

/// A process of plain_caf_node.cpp. The destructor kills it.
class plain_node {
 public:
  explicit plain_node(std::vector<std::string> arguments = {}, std::uint16_t wanted_port = 0) {
    arguments.insert(arguments.begin(),
                     {binary_path("bin/plain_caf_node"), std::to_string(wanted_port)});
    std::vector<char*> pointers(arguments.size() + 1);
    for (std::size_t i = 0; i < arguments.size(); ++i) pointers[i] = arguments[i].data();
    std::array<int, 2> ends{};
    ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data());
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    const int failure =
        posix_spawn(&process_, pointers[0], &actions, nullptr, pointers.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
    socket_ = ends[0];
    if (failure != 0) throw std::runtime_error("plain_caf_node does not start");
    port_ = static_cast<std::uint16_t>(std::stoi(read_line()));
  }
  ~plain_node() {
    ::kill(process_, SIGKILL);
    ::waitpid(process_, nullptr, 0);
    ::close(socket_);
  }
  plain_node(const plain_node&) = delete;
  plain_node& operator=(const plain_node&) = delete;

  [[nodiscard]] std::uint16_t port() const { return port_; }
  void signal(int number) const { ::kill(process_, number); }

  void begin(std::string command) const {
    command += '\n';
    ::send(socket_, command.data(), command.size(), MSG_NOSIGNAL);
  }
  [[nodiscard]] std::string read_line() const {
    std::string line;
    for (char next = 0; ::read(socket_, &next, 1) == 1 && next != '\n';) line += next;
    return line;
  }
  [[nodiscard]] std::string execute(std::string command) const {
    begin(std::move(command));
    return read_line();
  }
  [[nodiscard]] std::string connect(std::uint16_t target) const {
    return execute("connect " + std::to_string(target));
  }

 private:
  pid_t process_ = 0;
  int socket_ = -1;
  std::uint16_t port_ = 0;
};

}  // namespace troupe::test

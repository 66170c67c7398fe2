#include "runtime/service/harness_link.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <troupe/support/text.hpp>

#include <csignal>
#include <thread>

#include "runtime/node/agent_setup.hpp"

namespace troupe::detail {

harness_link::harness_link(const std::string& name)
    : socket_(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket") {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::size_t size = offsetof(sockaddr_un, sun_path) + 1 +
                           name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  ucred peer{};
  socklen_t peer_size = sizeof peer;
  if (::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&address),
                static_cast<socklen_t>(size)) != 0 ||
      ::getsockopt(socket_.get(), SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) != 0 ||
      peer.uid != ::geteuid()) {
    throw std::runtime_error(
        concat({agent_setup::variable,
                " is set, but names no running troupe-chaos of this user: unset it"}));
  }
}

// The thread takes no signal, since the program may wait for them on its own one.
void harness_link::start(std::function<void(const nlohmann::json&)> execute) {
  sigset_t all;
  sigset_t before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, &before);
  std::thread([this, execute = std::move(execute)] {
    ::pthread_setname_np(::pthread_self(), "fault-agent");
    read(execute);
    ::kill(::getpid(), SIGKILL);
  }).detach();
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void harness_link::read(const std::function<void(const nlohmann::json&)>& execute) {
  std::string unread;
  while (const std::optional<std::string_view> bytes = isolation::read_some(socket_.get())) {
    unread += *bytes;
    for (std::size_t end = 0; (end = unread.find('\n')) != std::string::npos;
         unread.erase(0, end + 1)) {
      nlohmann::json message = nlohmann::json::parse(unread.substr(0, end));
      if (!message.contains("id")) {
        execute(message);
        continue;
      }
      const std::lock_guard hold(requests_lock_);
      if (auto open = requests_.extract(message.at("id").get<std::uint64_t>()))
        open.mapped().set_value(std::move(message));
    }
  }
}

void harness_link::send(const nlohmann::json& message) {
  const std::string line = message.dump() + '\n';
  const std::lock_guard hold(send_lock_);
  for (std::string_view rest = line; !rest.empty();) {
    const ssize_t count = ::send(socket_.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EINTR) return;  // The reading thread ends the process.
    if (count > 0) rest.remove_prefix(static_cast<std::size_t>(count));
  }
}

nlohmann::json harness_link::request(nlohmann::json message) {
  std::unique_lock hold(requests_lock_);
  message["id"] = ++last_id_;
  std::future<nlohmann::json> response = requests_[last_id_].get_future();
  hold.unlock();
  send(message);
  return response.get();
}

}  // namespace troupe::detail

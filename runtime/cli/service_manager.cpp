#include "runtime/cli/service_manager.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>

namespace troupe::cli {

service_manager::service_manager(const console& io) {
  const auto found = io.environment.find("NOTIFY_SOCKET");
  if (found == io.environment.end() || found->second.size() > sizeof(sockaddr_un::sun_path)) return;
  address_ = found->second;
  if (address_.starts_with('@')) address_.front() = '\0';  // an abstract socket
}

void service_manager::report(const error& unreadiness) const {
  if (!unreadiness) return send("WATCHDOG=1\nREADY=1\nSTATUS=ready");
  constexpr std::size_t max_reason_bytes = 1000;
  const std::string& reason = unreadiness.text;
  send("WATCHDOG=1\nSTATUS=" +
       reason.substr(0, std::min(reason.find_first_of("\r\n"), max_reason_bytes)));
}

void service_manager::send(const std::string& lines) const {
  if (!is_present()) return;
  sockaddr_un target{.sun_family = AF_UNIX, .sun_path = {}};
  std::ranges::copy(address_, std::begin(target.sun_path));
  const int sender = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (sender < 0) return;
  ::sendto(sender, lines.data(), lines.size(), MSG_NOSIGNAL,
           reinterpret_cast<const sockaddr*>(&target),
           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size()));
  ::close(sender);
}

}  // namespace troupe::cli

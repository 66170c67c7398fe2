#include "runtime/modules/detection/streams/netflow_listener.hpp"

#include <fmt/core.h>
#include <linux/sock_diag.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <troupe/support/number_text.hpp>

#include <cstring>

#include "runtime/modules/detection/streams/flow_stream.hpp"

namespace troupe::detection {
namespace {

struct udp_endpoint {
  sockaddr_storage storage{};
  socklen_t size = sizeof storage;

  sockaddr* raw() { return reinterpret_cast<sockaddr*>(&storage); }
  std::string text() {
    std::array<char, 64> host{};
    std::array<char, 8> port{};
    ::getnameinfo(raw(), size, host.data(), host.size(), port.data(), port.size(),
                  NI_NUMERICHOST | NI_NUMERICSERV);
    return storage.ss_family == AF_INET6 ? fmt::format("[{}]:{}", host.data(), port.data())
                                         : fmt::format("{}:{}", host.data(), port.data());
  }
};

int bind_udp(const std::string& endpoint) {
  const std::size_t colon = endpoint.rfind(':');
  std::string host = colon == std::string::npos ? "127.0.0.1" : endpoint.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::string port = endpoint.substr(colon + 1);
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (!parse_number<std::uint16_t>(port) ||
      ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0) {
    throw std::invalid_argument(fmt::format(
        "detection.netflow is '{}': write a port, or ADDRESS:PORT such as 0.0.0.0:2055", endpoint));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  const int descriptor = ::socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (descriptor < 0 || ::bind(descriptor, found->ai_addr, found->ai_addrlen) != 0) {
    const std::string reason = std::strerror(errno);
    ::close(descriptor);
    throw std::invalid_argument(
        fmt::format("detection.netflow: cannot listen on {}: {}", endpoint, reason));
  }
  // Exporters send in bursts. The system grants at most net.core.rmem_max.
  constexpr int buffer_bytes = 16 << 20;
  ::setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof buffer_bytes);
  return descriptor;
}

}  // namespace

netflow_listener::netflow_listener(group& parent, const std::string& endpoint, stream_parts parts)
    : parts_(std::move(parts)), socket_(bind_udp(endpoint)) {
  udp_endpoint local;
  ::getsockname(socket_, local.raw(), &local.size);
  endpoint_ = local.text();
  try {
    loop_.start(parent, "detection_netflow", [this](const std::stop_token&) {
      pollfd readable{socket_, POLLIN, 0};
      ::poll(&readable, 1, 200);
      step(false);
    });
  } catch (...) {
    loop_.stop();
    ::close(socket_);
    throw;
  }
}

netflow_listener::~netflow_listener() {
  loop_.stop();
  step(true);
  ::close(socket_);
}

void netflow_listener::step(bool is_last) try {
  if (!stream_) stream_ = std::make_unique<flow_stream>(parts_, netflow_input);
  receive(*stream_);
  for (const incident& opened : stream_->evaluate(parts_.now(), is_last)) stream_->alert(opened);
} catch (const std::exception& problem) {
  parts_.log.error("netflow_stream_restarted", {{"reason", problem.what()}});
  parts_.board->add_counts({}, {.last_problem = problem.what()});
  stream_.reset();
}

void netflow_listener::receive(flow_stream& stream) const {
  std::array<std::uint8_t, 65'536> datagram;
  for (int count = 0; count < 1000; ++count) {
    udp_endpoint sender;
    const ssize_t size =
        ::recvfrom(socket_, datagram.data(), datagram.size(), 0, sender.raw(), &sender.size);
    if (size < 0) break;
    if (const error problem =
            stream.read_netflow(byte_view(datagram).first(static_cast<std::size_t>(size)),
                                sender.text(), parts_.wall_time().time_since_epoch()))
      parts_.log.debug("netflow_rejected", {{"exporter", sender.text()}, {"reason", problem.text}});
  }
  std::array<std::uint32_t, SK_MEMINFO_VARS> usage{};
  socklen_t size = sizeof usage;
  if (::getsockopt(socket_, SOL_SOCKET, SO_MEMINFO, usage.data(), &size) == 0)
    stream.set_overruns(usage[SK_MEMINFO_DROPS]);
}

}  // namespace troupe::detection

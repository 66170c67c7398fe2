#include "runtime/apps/detection/streams/netflow_listener.hpp"

#include <fmt/core.h>
#include <linux/sock_diag.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <troupe/support/number_text.hpp>

#include <atomic>
#include <cstring>

#include "actors/apps/detection/records/flow_pairing.hpp"

namespace troupe::detection {
namespace {

// Exporters send in bursts. The system grants at most net.core.rmem_max, and doubles that for its own use.
constexpr int socket_buffer_bytes = 16 << 20;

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
  ::setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &socket_buffer_bytes, sizeof socket_buffer_bytes);
  return descriptor;
}

/// What the incarnations of the worker share.
struct netflow_socket {
  explicit netflow_socket(const std::string& endpoint) : descriptor(bind_udp(endpoint)) {}
  netflow_socket(const netflow_socket&) = delete;
  netflow_socket& operator=(const netflow_socket&) = delete;
  ~netflow_socket() { close(); }

  void close() {
    if (const int open = descriptor.exchange(-1); open >= 0) ::close(open);
  }
  /// The datagrams that the system has dropped since the last call.
  std::uint32_t take_overruns() {
    std::array<std::uint32_t, SK_MEMINFO_VARS> usage{};
    socklen_t size = sizeof usage;
    if (::getsockopt(descriptor, SOL_SOCKET, SO_MEMINFO, usage.data(), &size) != 0) return 0;
    return usage[SK_MEMINFO_DROPS] - overruns.exchange(usage[SK_MEMINFO_DROPS]);
  }

  std::atomic<int> descriptor;
  std::atomic<std::uint32_t> overruns = 0;
  std::atomic<std::uint64_t> unacknowledged = 0;
};

class netflow_source final : public pipeline_source<traffic_piece> {
 public:
  netflow_source(std::shared_ptr<netflow_socket> socket, const stream_parts& parts,
                 const pipeline_context& context)
      : socket_(std::move(socket)),
        board_(parts.board),
        wall_time_(parts.wall_time),
        first_attempts_(context.worker.heir.get<datagrams>()),
        inherited_(std::exchange(*first_attempts_, {})),
        lost_(socket_->unacknowledged.exchange(inherited_.size()) - inherited_.size()) {}

  void read(source_output<traffic_piece>& output) override {
    const std::size_t credit = std::min(output.credit(), max_read);
    std::size_t count = 0;
    for (; count < credit && !inherited_.empty(); ++count)
      output.push_shared(inherited_.extract(inherited_.begin()).mapped());
    // Only this worker confirms writes, so the wait holds no item up, also if some are under way.
    pollfd readable{socket_->descriptor, POLLIN, 0};
    if (count == 0 && !is_draining_) ::poll(&readable, 1, max_wait_ms);
    while (count < credit && receive(output)) ++count;
    stream_counts dropped;
    dropped[stream_loss::overrun] = socket_->take_overruns();
    if (dropped[stream_loss::overrun] > 0) board_->add_counts({}, dropped);
    output.count_dropped(dropped[stream_loss::overrun] + std::exchange(lost_, 0));
    if (is_draining_ && (count < credit || bytes_to_drain_ <= 0)) output.end();
  }

  void acknowledge(std::span<const item_origin> items) override {
    for (const item_origin& origin : items) first_attempts_->erase(origin.offset);
    socket_->unacknowledged -= items.size();
  }

  // It reads until the socket is empty, but in a flood no more than the buffer can have held.
  bool begin_drain() override { return is_draining_ = true; }
  void close() override { socket_->close(); }

 private:
  using datagrams = std::map<std::uint64_t, std::shared_ptr<const traffic_piece>>;  // by offset
  static constexpr std::size_t max_read = 1000;
  static constexpr int min_overhead_bytes = 512;  // of a datagram in the buffer of the socket
  static constexpr int max_wait_ms = 50;          // A message to the worker waits this long.

  bool receive(source_output<traffic_piece>& output) {
    udp_endpoint sender;
    const ssize_t size = ::recvfrom(socket_->descriptor, buffer_.data(), buffer_.size(), 0,
                                    sender.raw(), &sender.size);
    if (size < 0) return false;
    if (is_draining_) bytes_to_drain_ -= size + min_overhead_bytes;
    auto piece = std::make_shared<const traffic_piece>(traffic_piece{
        {buffer_.data(), static_cast<std::size_t>(size)}, sender.text(), wall_time_()});
    first_attempts_->emplace_hint(first_attempts_->end(), ++offset_, piece);
    ++socket_->unacknowledged;
    output.push_shared(std::move(piece), {.origin = {.offset = offset_}});
    return true;
  }

  std::shared_ptr<netflow_socket> socket_;
  std::shared_ptr<stream_board> board_;
  std::function<std::chrono::system_clock::time_point()> wall_time_;
  std::shared_ptr<datagrams> first_attempts_;  // that are under way
  datagrams inherited_;                        // They are given again with the offset 0.
  std::uint64_t lost_;
  std::uint64_t offset_ = 0;
  bool is_draining_ = false;
  std::int64_t bytes_to_drain_ = std::int64_t{2} * socket_buffer_bytes;
  std::vector<char> buffer_ = std::vector<char>(65'536);
};

}  // namespace

netflow_listener listen_for_netflow(const std::string& endpoint, const stream_parts& parts) {
  const auto socket = std::make_shared<netflow_socket>(endpoint);
  udp_endpoint local;
  ::getsockname(socket->descriptor, local.raw(), &local.size);
  const auto make = [socket, parts](pipeline_context& context) {
    return std::make_unique<netflow_source>(socket, parts, context);
  };
  return {local.text(),
          {.make = make, .blocks = true, .poll_period = std::chrono::milliseconds(1)}};
}

troupe::pipeline add_netflow_pipeline(group& parent, const source_of<traffic_piece>& source,
                                      const stream_parts& parts) {
  // Even with a datagram for each direction, the flows reach their own limit before the items do.
  constexpr std::uint32_t max_items = 3 * flow_pairing::max_waiting;
  // Anybody can send junk, so it is counted and is no warning.
  const auto note = [log = parts.log](const failed_item<traffic_piece>& item) {
    log.debug("netflow_rejected", {{"exporter", item.value->sender}, {"reason", item.reason.text}});
  };
  return add_pipeline(parent, "detection_netflow", source, pipeline_stages<traffic_piece>(),
                      netflow_sink(parts), {.max_items = max_items},
                      sink_function<failed_item<traffic_piece>>(note));
}

}  // namespace troupe::detection

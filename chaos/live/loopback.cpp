#include "chaos/live/loopback.hpp"

#include <troupe/support/text.hpp>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include <array>
#include <filesystem>

namespace troupe::chaos {
namespace {

namespace asio = boost::asio;
using tcp = asio::ip::tcp;
using stream = asio::generic::stream_protocol;
using socket_error = boost::system::error_code;

// See sock_diag(7). Reading /proc/net/tcp instead takes longer than a cluster waits for a handshake. 0: not known.
std::uint32_t inode_of_socket(const tcp::endpoint& own, const tcp::endpoint& peer) {
  struct {
    nlmsghdr head;
    inet_diag_req_v2 query;
  } request{};
  request.head = {sizeof request, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0};
  request.query.sdiag_family = AF_INET;
  request.query.sdiag_protocol = IPPROTO_TCP;
  request.query.id = {.idiag_sport = htons(own.port()),
                      .idiag_dport = htons(peer.port()),
                      .idiag_src = {htonl(own.address().to_v4().to_uint())},
                      .idiag_dst = {htonl(peer.address().to_v4().to_uint())},
                      .idiag_if = 0,
                      .idiag_cookie = {~0U, ~0U}};
  struct {
    nlmsghdr head;
    inet_diag_msg socket;
  } response{};
  const int kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0) return 0;
  const bool is_answered = ::send(kernel, &request, sizeof request, 0) > 0 &&
                           ::recv(kernel, &response, sizeof response, MSG_DONTWAIT) > 0;
  ::close(kernel);
  return is_answered && response.head.nlmsg_type == SOCK_DIAG_BY_FAMILY
             ? response.socket.idiag_inode
             : 0;
}

/// A connection through a relay. Index 0 is the side of the client.
struct relayed_connection : std::enable_shared_from_this<relayed_connection> {
  relayed_connection(run_clock& time, stream::socket client, loopback::transit delay)
      : clock(time),
        transit(std::move(delay)),
        sides{stream::socket(client.get_executor()), stream::socket(client.get_executor())} {
    sides[0] = std::move(client);
  }

  void start(std::size_t side) {
    constexpr int is_on = 1;  // A Unix socket rejects it, and does not need it.
    ::setsockopt(sides[side].native_handle(), IPPROTO_TCP, TCP_NODELAY, &is_on, sizeof is_on);
    read(side);
  }

  void read(std::size_t side) {
    sides[side].async_read_some(
        asio::buffer(buffers[side]),
        [self = shared_from_this(), side](const socket_error&, std::size_t size) {
          self->pass(side, size);
        });
  }

  // No bytes stand for the end of the connection.
  void pass(std::size_t side, std::size_t size) {
    if (!sides[side].is_open()) return;
    const std::optional<duration> delay = transit(side == 1);
    clock.call_after(delay.value_or(std::chrono::milliseconds(20)),
                     std::bind_front(delay ? &relayed_connection::write : &relayed_connection::pass,
                                     shared_from_this(), side, size));
  }

  void write(std::size_t side, std::size_t size) {
    if (size == 0) return close();
    asio::async_write(sides[1 - side], asio::buffer(buffers[side], size),
                      [self = shared_from_this(), side](const socket_error& problem, std::size_t) {
                        problem ? self->close() : self->read(side);
                      });
  }

  void close() {
    for (stream::socket& side : sides) side.close();
  }

  run_clock& clock;
  loopback::transit transit;
  std::array<stream::socket, 2> sides;
  std::array<std::array<char, 16'384>, 2> buffers = {};
};

struct relay_port : std::enable_shared_from_this<relay_port> {
  relay_port(run_clock& time, asio::io_context& io)
      : clock(time), listener(io, {asio::ip::address_v4::loopback(), 0}) {}

  void accept() {
    listener.async_accept(
        client, [self = shared_from_this()](const socket_error& problem, tcp::socket accepted) {
          if (!problem) self->connect(std::move(accepted));
          self->accept();
        });
  }

  void connect(tcp::socket accepted) {
    const auto link = std::make_shared<relayed_connection>(
        clock, std::move(accepted), on_accept(inode_of_socket(client, listener.local_endpoint())));
    link->sides[1].async_connect(target, [link](const socket_error& problem) {
      if (problem) return link->pass(1, 0);
      link->start(0);
      link->start(1);
    });
  }

  run_clock& clock;
  tcp::acceptor listener;
  tcp::endpoint client;
  stream::endpoint target;
  std::function<loopback::transit(std::uint32_t)> on_accept;
};

ucred peer_of(int socket) {
  ucred peer{.pid = 0, .uid = ~0U, .gid = ~0U};
  socklen_t size = sizeof peer;
  ::getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size);
  return peer;
}

class served_connection final : public loopback::connection,
                                public std::enable_shared_from_this<served_connection> {
 public:
  served_connection(stream::socket socket, loopback::receiver receive)
      : socket_(std::move(socket)), receive_(std::move(receive)) {}

  void read() {
    asio::async_read(socket_, asio::dynamic_buffer(unread_), asio::transfer_at_least(1),
                     [self = shared_from_this()](const socket_error& problem, std::size_t) {
                       if (problem) return self->close();
                       self->receive_(self, self->unread_);
                       self->read();
                     });
  }

  void send(const std::string& bytes) override {
    unsent_ += bytes;
    if (!sending_.empty() || unsent_.empty()) return;
    sending_.swap(unsent_);
    asio::async_write(socket_, asio::buffer(sending_),
                      [self = shared_from_this()](const socket_error&, std::size_t) {
                        self->sending_.clear();
                        self->send({});
                      });
  }
  void close() override { socket_.close(); }
  [[nodiscard]] pid_t process() override { return peer_of(socket_.native_handle()).pid; }

 private:
  stream::socket socket_;
  const loopback::receiver receive_;
  std::string unread_;
  std::string unsent_;
  std::string sending_;
};

template <class Acceptor>
void serve_connections(const std::shared_ptr<Acceptor>& listener, loopback::receiver receive) {
  using socket = typename Acceptor::protocol_type::socket;
  listener->async_accept(
      [listener, receive = std::move(receive)](const socket_error& problem, socket accepted) {
        if (!problem && (std::is_same_v<socket, tcp::socket> ||
                         peer_of(accepted.native_handle()).uid == ::geteuid()))
          std::make_shared<served_connection>(std::move(accepted), receive)->read();
        serve_connections(listener, receive);
      });
}

struct open_exchange {
  tcp::socket socket;
  std::string sent;
  std::function<void(std::string)> done;
  std::string received = {};
};

// A server may respond before it has read all, so an error of the write does not end the exchange.
void write_and_read(const std::shared_ptr<open_exchange>& open) {
  asio::async_write(open->socket, asio::buffer(open->sent),
                    [open](const socket_error&, std::size_t) {});
  asio::async_read(
      open->socket, asio::dynamic_buffer(open->received),
      [open](const socket_error&, std::size_t) { open->done(std::move(open->received)); });
}

}  // namespace

struct loopback::sockets {
  asio::io_context io{1};
  asio::executor_work_guard<asio::io_context::executor_type> stays = make_work_guard(io);
};

loopback::loopback(event_loop& loop) : loop_(loop), sockets_(std::make_unique<sockets>()) {}

loopback::~loopback() { loop_.clear(); }  // Its actions hold sockets.

void loopback::run_until(time_point end) {
  do {
    loop_.run_until(now());
    // Callbacks that keep sending must not keep the actions of the loop from their turn.
    std::size_t count = sockets_->io.run_one_for(std::chrono::milliseconds(1));
    while (count > 0 && count < 256 && sockets_->io.poll_one() > 0) ++count;
  } while (now() < end);
}

void loopback::exchange(std::uint16_t port, std::string bytes,
                        std::function<void(std::string)> done) {
  const auto open = std::make_shared<open_exchange>(
      open_exchange{tcp::socket(sockets_->io), std::move(bytes), std::move(done)});
  open->socket.async_connect(
      {asio::ip::address_v4::loopback(), port},
      [open](const socket_error& problem) { problem ? open->done({}) : write_and_read(open); });
}

std::uint16_t loopback::relay(const address& target,
                              std::function<transit(std::uint32_t client_inode)> on_accept) {
  const auto opened = std::make_shared<relay_port>(*this, sockets_->io);
  const std::uint16_t port = opened->listener.local_endpoint().port();
  if (target.host.starts_with('/')) {
    opened->target = asio::local::stream_protocol::endpoint(target.host);
  } else {
    opened->target =
        tcp::endpoint(asio::ip::make_address(target.host), target.port == 0 ? port : target.port);
  }
  opened->on_accept = std::move(on_accept);
  opened->accept();
  return port;
}

std::uint16_t loopback::listen(receiver receive) {
  const auto listener = std::make_shared<tcp::acceptor>(
      sockets_->io, tcp::endpoint(asio::ip::address_v4::loopback(), 0));
  serve_connections(listener, std::move(receive));
  return listener->local_endpoint().port();
}

void loopback::listen(const std::string& name, receiver receive) {
  using local = asio::local::stream_protocol;
  serve_connections(std::make_shared<local::acceptor>(
                        sockets_->io, local::endpoint(std::string(1, '\0').append(name))),
                    std::move(receive));
}

bool owns_socket(pid_t process, std::uint32_t inode) {
  const std::string name = concat({"socket:[", std::to_string(inode), "]"});
  std::error_code has_ended;
  std::filesystem::directory_iterator file(concat({"/proc/", std::to_string(process), "/fd"}),
                                           has_ended);
  for (; !has_ended && file != std::filesystem::directory_iterator(); file.increment(has_ended)) {
    std::error_code was_closed;
    if (std::filesystem::read_symlink(*file, was_closed) == name) return true;
  }
  return false;
}

}  // namespace troupe::chaos

#pragma once

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <caf/io/broker.hpp>
#include <caf/io/network/multiplexer.hpp>

#include <array>
#include <system_error>

#include "runtime/node/fatal_mark.hpp"

namespace troupe::cluster {

/// The socket by which the handler of a fatal signal reaches the cluster's actor, since a handler cannot write to a TLS session.
/// Its line arrives at the broker as the data of a connection.
class last_words {
 public:
  last_words(caf::io::broker& links, caf::io::network::multiplexer& loop) {
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends_.data()) != 0)
      throw std::system_error(errno, std::generic_category(),
                              "the links cannot open a pair of sockets");
    caf::io::scribe_ptr reader = loop.new_scribe(ends_[0]);  // CAF closes this end.
    handle_ = reader->hdl();
    links.add_scribe(std::move(reader));
    links.configure_read(handle_, caf::io::receive_policy::at_most(1024));
    detail::send_last_words_to(ends_[1]);
  }
  ~last_words() {
    detail::stop_sending_last_words_to(ends_[1]);
    ::close(ends_[1]);
  }
  last_words(const last_words&) = delete;
  last_words& operator=(const last_words&) = delete;

  [[nodiscard]] caf::io::connection_handle handle() const noexcept { return handle_; }

  /// Lets the signal take its course, and blocks meanwhile, because the memory of the process may be damaged.
  void end_process() const {
    // The end resets connections with unread input, and the kernel then discards what it has not sent.
    constexpr int transmission_ms = 20;
    ::poll(nullptr, 0, transmission_ms);
    ::send(ends_[0], "\n", 1, MSG_NOSIGNAL);
    ::poll(nullptr, 0, detail::max_last_words_ms);
  }

 private:
  std::array<int, 2> ends_{};
  caf::io::connection_handle handle_;
};

}  // namespace troupe::cluster

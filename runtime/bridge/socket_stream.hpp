#pragma once

#include <troupe/ids.hpp>

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/stream.hpp>
#include <caf/policy/tcp.hpp>

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <span>

#include "runtime/net/tls_stream.hpp"

// The sockets below CAF's BASP broker. They are not those of caf_io, which allocate whatever a header
// announces. Nor are they those of caf_openssl, which checks no name in a certificate and connects without
// a timeout, and whose connections fail on the errors that others left in OpenSSL's queue.
//
// Threads that use these sockets must block SIGPIPE, because OpenSSL writes without MSG_NOSIGNAL.

namespace troupe::bridge {

namespace network = caf::io::network;
using multiplexer = network::default_multiplexer;

/// Moves the bytes of one socket, with TLS or without. CAF calls the three functions of its "policy".
class socket_stream final : public network::stream {
 public:
  socket_stream(multiplexer& loop, int socket, std::optional<net::tls_stream> tls)
      : stream(loop, socket), tls_(std::move(tls)) {
    if (tls_) tls_->use_socket(socket);
  }

  /// The connection fails if the other host takes none of its bytes for this long.
  void limit_write_time(duration timeout) const {
    const auto timeout_ms = static_cast<unsigned>(timeout / std::chrono::milliseconds(1));
    ::setsockopt(fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
  }

  /// Whether the other process has written, or has read from a full socket, since the last call.
  [[nodiscard]] bool take_sign_of_life() noexcept {
    return std::exchange(has_sign_of_life_, false);
  }

  /// Whether the other host has taken bytes since the last call.
  [[nodiscard]] bool take_progress() {
    int unacknowledged = 0;
    if (::ioctl(fd(), SIOCOUTQ, &unacknowledged) != 0) return false;
    const std::uint64_t taken = written_bytes_ - static_cast<std::uint64_t>(unacknowledged);
    return std::exchange(taken_bytes_, taken) != taken;
  }

  /// Keeps the object until the bytes that wait now are being written.
  void keep_until_written(std::shared_ptr<const void> kept) { kept_.push_back(std::move(kept)); }

  /// To write during a handshake would spin until the peer has done its part.
  void flush_after_handshake(network::stream_manager* writer) {
    waiting_writer_ = tls_ && SSL_is_init_finished(tls_->get()) == 0 ? writer : nullptr;
    if (waiting_writer_ == nullptr) flush(writer);
  }

  void reject() {
    is_rejected_ = true;
    end_tls();
    ::shutdown(fd(), SHUT_RDWR);
  }

  void handle_event(network::operation event) override {
    is_drained_ = false;
    handle_event_impl(event, *this);
    if (wr_buf().empty()) kept_.clear();
  }

  void graceful_shutdown() override {
    if (!state_.writing && !state_.shutting_down) end_tls();
    stream::graceful_shutdown();
  }

  network::rw_state read_some(std::size_t& count, int socket, void* buffer, std::size_t size) {
    count = 0;
    if (is_rejected_) return network::rw_state::failure;
    const auto outcome = tls_ ? state_after(tls_->read({static_cast<char*>(buffer), size}), count)
                              : read_ahead(count, socket, {static_cast<char*>(buffer), size});
    has_sign_of_life_ |= count > 0;
    if (waiting_writer_ != nullptr) flush_after_handshake(waiting_writer_);
    return outcome;
  }

  network::rw_state write_some(std::size_t& count, int socket, const void* buffer,
                               std::size_t size) {
    count = 0;
    auto outcome = network::rw_state::failure;
    if (!has_failed_to_write_) {
      outcome = tls_ ? state_after(tls_->write({static_cast<const char*>(buffer), size}), count)
                     : caf::policy::tcp::write_some(count, socket, buffer, size);
    }
    has_sign_of_life_ |= count > 0 && count < size;
    written_bytes_ += count;
    if (outcome != network::rw_state::failure) {
      if (state_.shutting_down && count == size && wr_buf().empty()) end_tls();
      return outcome;
    }
    // CAF would drop what a peer has sent before it exited. The end of that closes the connection instead.
    if (!std::exchange(has_failed_to_write_, true)) ::shutdown(socket, SHUT_WR);
    count = size;
    return network::rw_state::success;
  }

  [[nodiscard]] bool must_read_more(int /*socket*/, std::size_t /*threshold*/) const {
    return tls_ ? SSL_pending(tls_->get()) > 0 : !unread_.empty();
  }

 private:
  // BASP asks for each header and each payload by itself, and then once more in vain.
  [[nodiscard]] network::rw_state read_ahead(std::size_t& count, int socket, std::span<char> out) {
    if (unread_.empty()) {
      if (is_drained_) return network::rw_state::success;
      if (out.size() >= ahead_.size())
        return caf::policy::tcp::read_some(count, socket, out.data(), out.size());
      std::size_t size = 0;
      const auto outcome = caf::policy::tcp::read_some(size, socket, ahead_.data(), ahead_.size());
      if (outcome != network::rw_state::success) return outcome;
      is_drained_ = size < ahead_.size();
      unread_ = {ahead_.data(), size};
    }
    count = unread_.copy(out.data(), out.size());
    unread_.remove_prefix(count);
    return network::rw_state::success;
  }

  [[nodiscard]] network::rw_state state_after(const result<std::size_t>& moved,
                                              std::size_t& count) {
    if (moved) {
      count = *moved;
      return network::rw_state::success;
    }
    if (SSL_get_error(tls_->get(), 0) == SSL_ERROR_ZERO_RETURN) end_tls();
    return network::rw_state::failure;
  }

  // An end without this notice is an error for caf_openssl, which then closes its other connections.
  void end_tls() {
    if (!tls_) return;
    SSL_shutdown(tls_->get());
    ERR_clear_error();
  }

  std::optional<net::tls_stream> tls_;
  // NOLINTNEXTLINE(clang-analyzer-webkit.NoUncountedMemberChecker): CAF's stream owns it and this object
  network::stream_manager* waiting_writer_ = nullptr;
  std::vector<std::shared_ptr<const void>> kept_;
  std::array<char, 8192> ahead_{};
  std::string_view unread_;  // of those
  bool is_drained_ = false;  // The socket had no more bytes during this event.
  std::uint64_t written_bytes_ = 0;
  std::uint64_t taken_bytes_ = 0;
  bool has_failed_to_write_ = false;
  bool is_rejected_ = false;
  bool has_sign_of_life_ = false;
};

}  // namespace troupe::bridge

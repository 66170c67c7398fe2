#include "runtime/http/client_socket.hpp"

#include <boost/asio/write.hpp>

namespace troupe::http {
namespace {

using boost::system::error_code;

// Most requests fit into the small buffer, and each idle connection has one. A connection gets the
// large one while a body streams in.
constexpr std::size_t small_buffer_bytes = 1024;
constexpr std::size_t large_buffer_bytes = 16384;  // the size of a TLS record

}  // namespace

void client_socket::receive() {
  if (std::exchange(is_receiving_, true)) return;
  if (!deps_.tls || tls_stream_) return read();
  // The buffers of TLS are large, so a connection gets them only when its client sends something.
  socket_.async_wait(tcp_socket::wait_read, [self = shared_from_this()](const error_code&) {
    if (self->socket_.is_open()) self->shake_hands();
  });
}

void client_socket::shake_hands() {
  tls_stream_ = std::make_unique<boost::asio::ssl::stream<tcp_socket&>>(socket_, *deps_.tls);
  tls_stream_->async_handshake(boost::asio::ssl::stream_base::server,
                               [this, self = shared_from_this()](const error_code& failure) {
                                 if (!failure) return read();
                                 deps_.metrics.failed_handshakes.Increment();
                                 deps_.state.broken(deps_.id, std::chrono::steady_clock::now());
                               });
}

void client_socket::read() {
  const std::size_t capacity = was_input_full_ ? large_buffer_bytes : small_buffer_bytes;
  auto done = [this, capacity, self = shared_from_this()](const error_code& failure,
                                                          std::size_t size) {
    is_receiving_ = false;
    const auto now = std::chrono::steady_clock::now();
    if (failure) return deps_.state.input_ended(deps_.id, now);
    // The state may start the next read before it has returned, so that needs another buffer.
    const auto bytes = std::exchange(input_, {});
    was_input_full_ = size == capacity;
    deps_.state.received(deps_.id, {bytes.get(), size}, now);
  };
  input_ = std::make_unique_for_overwrite<char[]>(capacity);
  const auto buffer = boost::asio::buffer(input_.get(), capacity);
  // What arrives after the end of the output is discarded, and need not be decrypted.
  if (tls_stream_ && !is_output_ended_) {
    return tls_stream_->async_read_some(buffer, std::move(done));
  }
  socket_.async_read_some(buffer, std::move(done));
}

void client_socket::send(std::string bytes) {
  if (!output_.empty()) {
    queued_output_ += bytes;
    return;
  }
  output_ = std::move(bytes);
  write();
}

void client_socket::write() {
  auto done = [this, self = shared_from_this()](const error_code& failure, std::size_t) {
    output_ = std::exchange(queued_output_, {});
    output_.shrink_to_fit();
    const auto now = std::chrono::steady_clock::now();
    if (failure) return deps_.state.broken(deps_.id, now);
    output_.empty() ? deps_.state.sent(deps_.id, now) : write();
  };
  if (tls_stream_) return async_write(*tls_stream_, boost::asio::buffer(output_), std::move(done));
  async_write(socket_, boost::asio::buffer(output_), std::move(done));
}

// If this fails, the client has already gone. The read that follows reports that.
void client_socket::end_output() {
  if (tls_stream_) {
    // With this flag OpenSSL sends its close_notify and does not wait for that of the client.
    SSL_set_shutdown(tls_stream_->native_handle(), SSL_RECEIVED_SHUTDOWN);
    tls_stream_->async_shutdown([self = shared_from_this()](error_code failure) {
      self->socket_.shutdown(tcp_socket::shutdown_send, failure);
    });
    is_output_ended_ = true;
    return;
  }
  error_code failure;
  socket_.shutdown(tcp_socket::shutdown_send, failure);
}

void client_socket::close() {
  error_code failure;  // the descriptor is released in any case
  socket_.close(failure);
}

}  // namespace troupe::http

#include "runtime/bridge/connection.hpp"

#include <troupe/support/text.hpp>

#include <caf/io/network/doorman_impl.hpp>
#include <caf/io/network/stream.hpp>
#include <caf/policy/tcp.hpp>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <csignal>
#include <stdexcept>
#include <system_error>

namespace troupe::bridge {
namespace {

namespace network = caf::io::network;

/// Empties OpenSSL's queue of errors, and returns the first.
std::string take_tls_error() {
  const auto code = ERR_peek_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return std::generic_category().message(ERR_GET_REASON(code));
  const char* reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : "the connection was closed";
}

std::shared_ptr<SSL_CTX> make_tls_context(const bridge_options& options) {
  if (options.certificate_file.empty() && options.key_file.empty() && options.ca_file.empty()) {
    return nullptr;
  }
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), SSL_CTX_free);
  if (!context) throw std::bad_alloc();
  SSL_CTX* tls = context.get();
  const auto require = [](int outcome, std::string_view option, const std::string& file) {
    if (outcome == 1) return;
    throw std::invalid_argument(concat(
        {"bridge_options::", option, " '", file, "' cannot be used (", take_tls_error(),
         "): TLS needs a certificate, its key without a passphrase, and a CA, in PEM format"}));
  };
  ERR_clear_error();
  SSL_CTX_set_default_passwd_cb(tls, [](char*, int, int, void*) { return 0; });  // never prompts
  require(SSL_CTX_use_certificate_chain_file(tls, options.certificate_file.c_str()),
          "certificate_file", options.certificate_file);
  require(SSL_CTX_use_PrivateKey_file(tls, options.key_file.c_str(), SSL_FILETYPE_PEM), "key_file",
          options.key_file);
  require(SSL_CTX_check_private_key(tls), "key_file", options.key_file);
  require(SSL_CTX_load_verify_file(tls, options.ca_file.c_str()), "ca_file", options.ca_file);
  SSL_CTX_set_verify(tls, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_min_proto_version(tls, TLS1_2_VERSION);
  // caf_openssl closes without a notice. BASP has frames, so it sees a message that was cut off.
  SSL_CTX_set_options(tls, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE);
  return context;
}

/// Returns false at the deadline.
bool wait_for_socket(int socket, short event, time_point deadline) {
  pollfd entry{.fd = socket, .events = event, .revents = 0};
  while (true) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    if (::poll(&entry, 1, static_cast<int>(left.count())) > 0) return true;
  }
}

/// Moves the bytes of one socket, with TLS or without. CAF calls the three functions of its "policy".
class socket_stream final : public network::stream {
 public:
  socket_stream(multiplexer& loop, int socket, const connection_settings& settings)
      : stream(loop, socket), tls_(settings.tls ? SSL_new(settings.tls.get()) : nullptr, SSL_free) {
    // Plain nodes need not send heartbeats. Ours find a dead host, because it does not acknowledge them.
    const auto timeout_ms = static_cast<unsigned>(settings.timeout / std::chrono::milliseconds(1));
    ::setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    if (!settings.tls) return;
    if (!tls_ || SSL_set_fd(tls_.get(), socket) != 1) throw std::bad_alloc();
    SSL_set_accept_state(tls_.get());
  }

  error begin_as_client(const std::string& peer_name, time_point deadline) {
    if (!tls_) return {};
    SSL_set_connect_state(tls_.get());
    if (SSL_set1_host(tls_.get(), peer_name.c_str()) != 1) {
      return {errc::unavailable, concat({"no certificate can have the name ", peer_name})};
    }
    for (int outcome = SSL_connect(tls_.get()); outcome != 1; outcome = SSL_connect(tls_.get())) {
      if (!must_wait(outcome)) return handshake_error(peer_name);
      if (!wait_for_socket(fd(), SSL_want_write(tls_.get()) ? POLLOUT : POLLIN, deadline)) {
        return {errc::unavailable, "no TLS handshake in time"};
      }
    }
    return {};
  }

  /// To write during a handshake would spin until the peer has done its part.
  void flush_after_handshake(network::stream_manager* writer) {
    waiting_writer_ = tls_ && SSL_is_init_finished(tls_.get()) == 0 ? writer : nullptr;
    if (waiting_writer_ == nullptr) flush(writer);
  }

  void reject() {
    is_rejected_ = true;
    end_tls();
    ::shutdown(fd(), SHUT_RDWR);
  }

  void handle_event(network::operation event) override { handle_event_impl(event, *this); }

  void graceful_shutdown() override {
    if (!state_.writing) end_tls();
    stream::graceful_shutdown();
  }

  network::rw_state read_some(std::size_t& count, int socket, void* buffer, std::size_t size) {
    count = 0;
    if (is_rejected_) return network::rw_state::failure;
    if (!tls_) return caf::policy::tcp::read_some(count, socket, buffer, size);
    const auto outcome = state_after(SSL_read_ex(tls_.get(), buffer, size, &count));
    if (waiting_writer_ != nullptr) flush_after_handshake(waiting_writer_);
    return outcome;
  }

  network::rw_state write_some(std::size_t& count, int socket, const void* buffer,
                               std::size_t size) {
    count = 0;
    if (!tls_) return caf::policy::tcp::write_some(count, socket, buffer, size);
    const auto outcome = state_after(SSL_write_ex(tls_.get(), buffer, size, &count));
    if (state_.shutting_down && count == size && wr_buf().empty()) end_tls();
    return outcome;
  }

  [[nodiscard]] bool must_read_more(int /*socket*/, std::size_t /*threshold*/) const {
    return tls_ && SSL_pending(tls_.get()) > 0;
  }

 private:
  [[nodiscard]] bool must_wait(int outcome) const {
    const int reason = SSL_get_error(tls_.get(), outcome);
    return reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_WANT_WRITE;
  }

  [[nodiscard]] network::rw_state state_after(int outcome) {
    if (outcome == 1 || must_wait(outcome)) return network::rw_state::success;
    if (SSL_get_error(tls_.get(), outcome) == SSL_ERROR_ZERO_RETURN) end_tls();
    ERR_clear_error();  // All connections of this thread share the queue.
    return network::rw_state::failure;
  }

  [[nodiscard]] error handshake_error(const std::string& peer_name) const {
    const std::string reason = take_tls_error();
    const long verdict = SSL_get_verify_result(tls_.get());
    if (verdict == X509_V_OK) return {errc::unavailable, concat({"TLS has failed: ", reason})};
    return {errc::unavailable, concat({"its certificate is not valid for ", peer_name, ": ",
                                       X509_verify_cert_error_string(verdict)})};
  }

  // An end without this notice is an error for caf_openssl, which then closes its other connections.
  void end_tls() {
    if (!tls_) return;
    SSL_shutdown(tls_.get());
    ERR_clear_error();
  }

  std::unique_ptr<SSL, decltype(&SSL_free)> tls_;
  // NOLINTNEXTLINE(clang-analyzer-webkit.NoUncountedMemberChecker): CAF's stream owns it and this object
  network::stream_manager* waiting_writer_ = nullptr;
  bool is_rejected_ = false;
};

/// A stream as a broker sees it.
class connection final : public caf::io::scribe {
 public:
  connection(multiplexer& loop, int socket, const connection_settings& settings)
      : scribe(network::conn_hdl_from_socket(socket)),
        stream_(loop, socket, settings),
        limit_bytes_(settings.message_limit_bytes) {}

  [[nodiscard]] socket_stream& stream() { return stream_; }

  // BASP calls this with the size that a header announces.
  void configure_read(caf::io::receive_policy::config policy) override {
    if (policy.second > limit_bytes_) return stream_.reject();
    stream_.configure_read(policy);
    if (!std::exchange(is_started_, true)) stream_.start(this);
  }
  void graceful_shutdown() override {
    stream_.graceful_shutdown();
    detach(&stream_.backend(), false);
  }
  void ack_writes(bool enable) override { stream_.ack_writes(enable); }
  std::vector<char>& wr_buf() override { return stream_.wr_buf(); }
  std::vector<char>& rd_buf() override { return stream_.rd_buf(); }
  void flush() override { stream_.flush_after_handshake(this); }
  void add_to_loop() override { stream_.activate(this); }
  void remove_from_loop() override { stream_.passivate(); }
  [[nodiscard]] std::string addr() const override {
    const auto host = network::remote_addr_of_fd(stream_.fd());
    return host ? *host : std::string();
  }
  [[nodiscard]] std::uint16_t port() const override {
    const auto number = network::remote_port_of_fd(stream_.fd());
    return number ? *number : std::uint16_t{0};
  }

 private:
  socket_stream stream_;
  std::size_t limit_bytes_;
  bool is_started_ = false;
};

class listener final : public network::doorman_impl {
 public:
  listener(multiplexer& loop, int socket, const connection_settings& settings)
      : doorman_impl(loop, socket), settings_(settings) {}

  bool new_connection() override {
    multiplexer& loop = acceptor_.backend();
    const auto accepted =
        caf::make_counted<connection>(loop, acceptor_.accepted_socket(), settings_);
    if (detached()) return false;
    parent()->add_scribe(caf::io::scribe_ptr(accepted));
    return doorman::new_connection(&loop, accepted->hdl());
  }

 private:
  const connection_settings& settings_;
};

}  // namespace

connection_settings::connection_settings(const bridge_options& options)
    : tls(make_tls_context(options)),
      timeout(options.timeout),
      message_limit_bytes(options.message_limit_bytes) {}

void block_sigpipe() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

caf::io::doorman_ptr make_listener(multiplexer& backend, int socket,
                                   const connection_settings& settings) {
  return caf::make_counted<listener>(backend, socket, settings);
}

result<caf::io::scribe_ptr> finish_connect(multiplexer& backend, int socket,
                                           const connection_settings& settings,
                                           const std::string& peer_name, time_point deadline) {
  const auto opened = caf::make_counted<connection>(backend, socket, settings);
  int failure = ETIMEDOUT;
  socklen_t size = sizeof failure;
  if (wait_for_socket(socket, POLLOUT, deadline)) {
    ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &failure, &size);
  }
  if (failure != 0) return error{errc::unavailable, std::generic_category().message(failure)};
  if (auto problem = opened->stream().begin_as_client(peer_name, deadline)) return problem;
  return caf::io::scribe_ptr(opened);
}

}  // namespace troupe::bridge

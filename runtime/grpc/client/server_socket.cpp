#include "runtime/grpc/client/server_socket.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>
#include <thread>

namespace troupe::grpc_client {
namespace {

constexpr duration max_time_of_address = std::chrono::seconds(3);

error socket_failure(std::string_view text) { return {errc::unavailable, std::string(text)}; }

error system_failure(int number) { return socket_failure(std::generic_category().message(number)); }

error tls_failure(std::string_view text) {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  return socket_failure(reason == nullptr ? std::string(text) : concat({text, ": ", reason}));
}

result<std::size_t> plain_progress(ssize_t returned) {
  if (returned > 0) return static_cast<std::size_t>(returned);
  if (returned == 0) return socket_failure("the server has closed the connection");
  if (errno == EAGAIN || errno == EINTR) return std::size_t{0};
  return system_failure(errno);
}

result<std::shared_ptr<addrinfo>> look_up(const server_address& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = getaddrinfo(address.host.c_str(), address.port.c_str(), &hints, &found))
    return socket_failure(concat({"the host is not found: ", gai_strerror(code)}));
  return std::shared_ptr<addrinfo>(found, &freeaddrinfo);
}

// The kernel finds a server that has vanished or does not read. Servers punish too many PING frames.
void tune(int descriptor) {
  const auto set = [descriptor](int level, int name, int value) {
    setsockopt(descriptor, level, name, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 30);
  set(IPPROTO_TCP, TCP_KEEPINTVL, 5);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, 20'000);
}

}  // namespace

result<server_address> parse_address(std::string_view url) {
  const error wrong{errc::bad_config,
                    "expected an address such as https://example.org:50051, without user or path"};
  const bool uses_tls = url.starts_with("https://");
  if (!uses_tls && !url.starts_with("http://")) return wrong;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  std::string_view host = url;
  std::string_view port = uses_tls ? "443" : "80";
  if (const std::size_t colon = url.rfind(':'); colon != url.npos && !url.ends_with(']')) {
    host = url.substr(0, colon);
    port = url.substr(colon + 1);
  }
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  if (has_brackets) host = host.substr(1, host.size() - 2);
  const auto belongs_to_host = [has_brackets](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || (has_brackets && c == ':');
  };
  if (host.empty() || !std::ranges::all_of(host, belongs_to_host) ||
      parse_number<std::uint16_t>(port).value_or(0) == 0)
    return wrong;
  return server_address{.uses_tls = uses_tls,
                        .authority = std::string(url),
                        .host = std::string(host),
                        .port = std::string(port)};
}

// The thread is detached, because a name server that hangs must hold up neither other calls nor the end of the node.
server_socket::server_socket(const server_address& address, const grpc_target& target)
    : address_(address), target_(target) {
  std::packaged_task<result<addresses>()> task([address] { return look_up(address); });
  lookup_ = task.get_future();
  std::thread(std::move(task)).detach();
}

server_socket::~server_socket() {
  SSL_free(tls_);
  if (descriptor_ >= 0) ::close(descriptor_);
}

result<bool> server_socket::connect(time_point now) {
  error problem;
  if (phase_ == phase::resolving) problem = take_addresses();
  if (!problem && phase_ == phase::connecting) problem = check_connection(now);
  if (!problem && phase_ == phase::handshake) problem = shake_hands();
  if (problem) return problem;
  return phase_ == phase::open;
}

error server_socket::take_addresses() {
  if (lookup_.wait_for(duration{0}) != std::future_status::ready) return {};
  const result<addresses> found = lookup_.get();
  if (!found) return found.error();
  addresses_ = *found;
  next_address_ = addresses_.get();
  phase_ = phase::connecting;
  return {};
}

error server_socket::try_next_address(time_point now) {
  while (next_address_ != nullptr) {
    const addrinfo& next = *std::exchange(next_address_, next_address_->ai_next);
    if (descriptor_ >= 0) ::close(descriptor_);
    descriptor_ = ::socket(next.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    address_deadline_ = now + max_time_of_address;
    if (descriptor_ >= 0 &&
        (::connect(descriptor_, next.ai_addr, next.ai_addrlen) == 0 || errno == EINPROGRESS))
      return {};
    last_error_ = errno;
  }
  return system_failure(last_error_);
}

error server_socket::check_connection(time_point now) {
  if (descriptor_ < 0) return try_next_address(now);
  if (pollfd state = interest(true); ::poll(&state, 1, 0) <= 0) {
    last_error_ = ETIMEDOUT;
    return now < address_deadline_ ? error{} : try_next_address(now);
  }
  socklen_t size = sizeof last_error_;
  getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &last_error_, &size);
  if (last_error_ != 0) return try_next_address(now);
  tune(descriptor_);
  phase_ = address_.uses_tls ? phase::handshake : phase::open;
  return address_.uses_tls ? start_tls() : error{};
}

// Each connection reads the files anew, so renewed certificates need no restart.
error server_socket::start_tls() {
  ERR_clear_error();
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> owner(SSL_CTX_new(TLS_client_method()),
                                                                &SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  if (context == nullptr) return tls_failure("TLS cannot start");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });  // no prompt
  if ((target_.ca_file.empty() ? SSL_CTX_set_default_verify_paths(context)
                               : SSL_CTX_load_verify_file(context, target_.ca_file.c_str())) != 1)
    return tls_failure("the file of the trusted certificates cannot be used");
  const std::string& certificate = target_.certificate_file;
  const std::string& key = target_.key_file.empty() ? certificate : target_.key_file;
  if (!key.empty() && (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1 ||
                       SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1))
    return tls_failure("the client's certificate or key cannot be used");
  tls_ = SSL_new(context);
  if (tls_ == nullptr || SSL_set_fd(tls_, descriptor_) != 1 ||
      SSL_set_alpn_protos(tls_, as_bytes("\2h2").data(), 3) != 0)
    return tls_failure("TLS cannot start");
  std::string host = address_.host;
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls_), host.c_str()) == 1) return {};
  if (SSL_set1_host(tls_, host.c_str()) != 1 ||
      SSL_ctrl(tls_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data()) != 1)
    return tls_failure("TLS does not take the name of the host");
  return {};
}

error server_socket::shake_hands() {
  ERR_clear_error();
  const result<std::size_t> progress = tls_progress(SSL_connect(tls_));
  if (const long verdict = SSL_get_verify_result(tls_); verdict != X509_V_OK)
    return socket_failure(
        concat({"the server's certificate is rejected: ", X509_verify_cert_error_string(verdict)}));
  if (!progress) return progress.error();
  if (*progress == 0) return {};
  const unsigned char* protocol = nullptr;
  unsigned int size = 0;
  SSL_get0_alpn_selected(tls_, &protocol, &size);
  if (as_text({protocol, size}) != "h2") return socket_failure("the server does not offer HTTP/2");
  phase_ = phase::open;
  return {};
}

result<std::size_t> server_socket::tls_progress(int returned) const {
  if (returned > 0) return static_cast<std::size_t>(returned);
  const int code = SSL_get_error(tls_, returned);
  if (code == SSL_ERROR_WANT_READ || code == SSL_ERROR_WANT_WRITE) return std::size_t{0};
  return tls_failure("the connection with TLS has ended");
}

result<std::size_t> server_socket::read(std::span<char> buffer) {
  if (tls_ == nullptr) return plain_progress(::recv(descriptor_, buffer.data(), buffer.size(), 0));
  ERR_clear_error();
  return tls_progress(SSL_read(tls_, buffer.data(), static_cast<int>(buffer.size())));
}

result<std::size_t> server_socket::write(std::string_view bytes) {
  if (tls_ == nullptr) return plain_progress(::send(descriptor_, bytes.data(), bytes.size(), 0));
  ERR_clear_error();
  return tls_progress(SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size())));
}

pollfd server_socket::interest(bool has_output) const {
  const bool writes = phase_ == phase::connecting || (phase_ == phase::open && has_output);
  return {descriptor_, static_cast<short>(writes ? POLLIN | POLLOUT : POLLIN), 0};
}

}  // namespace troupe::grpc_client

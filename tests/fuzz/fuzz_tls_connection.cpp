// Sends any bytes to a real server with TLS on loopback. The first byte says when: in place of the
// handshake, encrypted after it, or unencrypted after it. It also says whether the client then waits for
// the end or resets the connection. The server must end each connection and go on serving.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>

#include <boost/asio/ssl/context.hpp>
#include <csignal>
#include <cstdlib>

#include "runtime/http/http_server.hpp"

namespace {

using namespace troupe;

std::shared_ptr<boost::asio::ssl::context> self_signed_context() {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  auto tls = std::make_shared<boost::asio::ssl::context>(boost::asio::ssl::context::tls_server);
  SSL_CTX_use_certificate(tls->native_handle(), certificate.get());
  SSL_CTX_use_PrivateKey(tls->native_handle(), key.get());
  return tls;
}

struct running_server {
  running_server() {
    std::signal(SIGPIPE, SIG_IGN);
    // The timer of libFuzzer would make the client's system calls fail.
    struct sigaction timer {};
    sigaction(SIGALRM, nullptr, &timer);
    timer.sa_flags |= SA_RESTART;
    sigaction(SIGALRM, &timer, nullptr);
    const auto repeat = [](const http_request& request, const http_responder& respond) {
      respond({.body = request.body});
    };
    if (routes.add({.method = "POST",
                    .path = "/work",
                    .name = "work",
                    .description = "",
                    .access = http_access::local,
                    .request_body = {{}},
                    .handler = repeat})) {
      std::abort();
    }
    http::server_config config{.settings = {}, .tls = self_signed_context()};
    config.settings.port = 0;
    server = *http::http_server::start(
        config,
        {.routes = routes, .metrics = metrics, .log = {}, .assign_ids = [](auto&, auto&) {}});
  }

  http::route_table routes;
  telemetry::metrics registry;
  http::http_metrics metrics{registry};
  std::unique_ptr<http::http_server> server;
  boost::asio::ssl::context client{boost::asio::ssl::context::tls_client};
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  enum moment { before_handshake, encrypted, unencrypted };
  static running_server target;
  if (size < 2) return 0;
  const sockaddr_in address{.sin_family = AF_INET,
                            .sin_port = htons(target.server->port()),
                            .sin_addr = {htonl(INADDR_LOOPBACK)},
                            .sin_zero = {}};
  const int descriptor = socket(AF_INET, SOCK_STREAM, 0);
  const int enabled = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
  if (connect(descriptor, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    throw std::system_error(errno, std::generic_category(), "connect");
  }
  const std::unique_ptr<SSL, decltype(&SSL_free)> tls(SSL_new(target.client.native_handle()),
                                                      SSL_free);
  SSL_set_fd(tls.get(), descriptor);
  const int chosen = data[0] % 3;
  if (chosen != before_handshake && SSL_connect(tls.get()) != 1) {
    throw std::system_error(errno, std::generic_category(), "handshake");
  }
  // The server may close at any byte, so these may fail.
  if (chosen == encrypted) {
    SSL_write(tls.get(), data + 1, static_cast<int>(size - 1));
  } else {
    send(descriptor, data + 1, size - 1, 0);
  }
  if (data[0] < 128) {
    shutdown(descriptor, SHUT_WR);
    std::array<char, 4096> response{};
    while (recv(descriptor, response.data(), response.size(), 0) > 0) {
    }
  }
  const linger reset{1, 0};
  setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  close(descriptor);
  return 0;
}

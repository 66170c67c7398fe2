#include "runtime/http/resend_guard.hpp"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>

namespace troupe::http {
namespace {

// RFC 9110, section 9.2.2.
constexpr std::array<std::string_view, 6> idempotent_methods{"GET",   "HEAD", "OPTIONS",
                                                             "TRACE", "PUT",  "DELETE"};

int close_and_forget(void* sockets, curl_socket_t socket) {
  static_cast<socket_set*>(sockets)->erase(socket);
  return ::close(socket);
}

int local_port_of(curl_socket_t socket) {
  static_assert(offsetof(sockaddr_in, sin_port) == offsetof(sockaddr_in6, sin6_port));
  sockaddr_in6 address{};
  socklen_t size = sizeof address;
  if (::getsockname(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0) return 0;
  return ntohs(address.sin6_port);
}

// Between requests, a server of HTTP/1.1 writes only to end the connection. libcurl names the chosen
// connection by its port alone. A wrong "yes" costs no more than that connection.
bool is_stale_connection(socket_set& sockets, int local_port) {
  for (auto& [socket, port] : sockets) {
    if (port == 0) port = local_port_of(socket);
    pollfd polled{socket, POLLIN, 0};
    if (port == local_port && ::poll(&polled, 1, 0) != 0) return true;
  }
  return false;
}

}  // namespace

resend_guard::resend_guard(CURL* handle, std::string_view method, socket_set& sockets)
    : handle_(handle), sockets_(sockets) {
  curl_easy_setopt(handle_, CURLOPT_SOCKOPTFUNCTION, &on_socket);
  curl_easy_setopt(handle_, CURLOPT_SOCKOPTDATA, this);
  curl_easy_setopt(handle_, CURLOPT_CLOSESOCKETFUNCTION, &close_and_forget);
  curl_easy_setopt(handle_, CURLOPT_CLOSESOCKETDATA, &sockets_);
  if (std::ranges::count(idempotent_methods, method) > 0) return;
  offers_http2_ = false;
  curl_easy_setopt(handle_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  curl_easy_setopt(handle_, CURLOPT_PREREQFUNCTION, &on_request);
  curl_easy_setopt(handle_, CURLOPT_PREREQDATA, this);
}

bool resend_guard::prepare_restart(CURLcode code) {
  // The abort has closed that connection, so restarts end when no kept one is left.
  if (phase_ == phase::stale_connection) {
    phase_ = phase::unsent;
    return true;
  }
  if (phase_ != phase::unsent || code != CURLE_SSL_CONNECT_ERROR || offers_http2_) return false;
  offers_http2_ = true;
  curl_easy_setopt(handle_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_2TLS});
  curl_easy_setopt(handle_, CURLOPT_FRESH_CONNECT, 1L);
  curl_easy_setopt(handle_, CURLOPT_FORBID_REUSE, 1L);
  return true;
}

CURLcode resend_guard::outcome(CURLcode code) const {
  // A second attempt may fail before any callback. Its code would claim that nothing was sent.
  const bool is_unreached = code == CURLE_COULDNT_RESOLVE_HOST ||
                            code == CURLE_COULDNT_RESOLVE_PROXY || code == CURLE_COULDNT_CONNECT;
  const bool is_lost = phase_ == phase::lost || (phase_ == phase::sent && is_unreached);
  return is_lost ? CURLE_GOT_NOTHING : code;
}

bool resend_guard::rejects_attempt() {
  if (phase_ == phase::sent) phase_ = phase::lost;
  return phase_ == phase::lost;
}

int resend_guard::on_socket(void* self, curl_socket_t socket, curlsocktype) {
  auto& guard = *static_cast<resend_guard*>(self);
  if (guard.rejects_attempt()) return CURL_SOCKOPT_ERROR;
  guard.sockets_[socket] = 0;
  guard.has_new_connection_ = true;
  return CURL_SOCKOPT_OK;
}

int resend_guard::on_request(void* self, char*, char*, int, int local_port) {
  auto& guard = *static_cast<resend_guard*>(self);
  if (guard.rejects_attempt()) return CURL_PREREQFUNC_ABORT;
  // A new connection may have unread session tickets of TLS.
  const bool is_stale =
      !guard.has_new_connection_ && is_stale_connection(guard.sockets_, local_port);
  guard.phase_ = is_stale ? phase::stale_connection : phase::sent;
  return is_stale ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

}  // namespace troupe::http

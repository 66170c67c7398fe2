#pragma once

#include <curl/curl.h>

#include <map>
#include <string_view>

namespace troupe::http {

/// The sockets of one connection cache of libcurl, with their local ports, or 0 until these are known.
/// It must outlive that cache.
using socket_set = std::map<curl_socket_t, int>;

/// Lets a request that is not idempotent leave at most once.
///
/// If a kept connection ends before the response begins, libcurl sends the request again, whatever its method
/// (Curl_retry_request in lib/transfer.c). The guard aborts that attempt. libcurl also relies on it in two cases
/// where the server has executed nothing, so the guard avoids both:
///
/// - Version 7.88 takes an idle connection with unread bytes, such as TLS's close_notify, for alive. The guard
///   finds these before anything is sent, and has the transfer restarted.
/// - A stream that HTTP/2 rejects, as after a GOAWAY, cannot be told from a lost one. So these requests use
///   HTTP/1.1. If that handshake fails, they offer HTTP/2 on a connection of their own.
class resend_guard {
 public:
  /// Sets callbacks of `handle`. Each HTTP request needs a guard, since a later one may use its connection.
  resend_guard(CURL* handle, std::string_view method, socket_set& sockets);
  resend_guard(const resend_guard&) = delete;
  resend_guard& operator=(const resend_guard&) = delete;

  /// Takes the code of an ended transfer. True means that nothing was sent, and that it must be started again.
  [[nodiscard]] bool prepare_restart(CURLcode code);
  /// A lost request has the same code on a kept connection as on a new one.
  [[nodiscard]] CURLcode outcome(CURLcode code) const;

 private:
  /// unsent -> sent -> lost, and unsent -> stale_connection -> unsent.
  enum class phase { unsent, stale_connection, sent, lost };

  static int on_socket(void* self, curl_socket_t socket, curlsocktype);
  static int on_request(void* self, char*, char*, int, int local_port);
  [[nodiscard]] bool rejects_attempt();

  CURL* const handle_;
  socket_set& sockets_;
  phase phase_ = phase::unsent;
  bool has_new_connection_ = false;
  bool offers_http2_ = true;
};

}  // namespace troupe::http

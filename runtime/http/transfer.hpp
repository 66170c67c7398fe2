#pragma once

#include <troupe/support/blocking_http.hpp>

#include <curl/curl.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "runtime/http/resend_guard.hpp"

namespace troupe::http {

/// The one set-up of libcurl. It follows no redirect and verifies certificates. It uses the proxy of the
/// environment, but never for loopback, whose keys travel in plain text. It keeps its connection from one
/// request to the next, and repeats only idempotent requests. For one thread at a time.
class transfer {
 public:
  transfer();
  transfer(const transfer&) = delete;
  transfer& operator=(const transfer&) = delete;
  ~transfer() { curl_easy_cleanup(handle_); }

  /// An empty method stands for another protocol than HTTP. Too long a response is CURLE_WRITE_ERROR.
  void prepare(transfer_request request) { prepare(std::move(request), own_sockets_); }
  /// For a multi handle, all of whose transfers have the same `sockets`.
  void prepare(transfer_request request, socket_set& sockets);
  /// Blocks. A caller can give `handle` to a multi handle instead, and then calls `finish`.
  [[nodiscard]] CURLcode perform();
  /// Turns the code of libcurl into that of the request. `nullopt` means that `handle` must run again.
  [[nodiscard]] std::optional<CURLcode> finish(CURLcode code);
  /// As far as it has arrived; the status is 0 if nothing has. `retry_after` is a day at most.
  [[nodiscard]] http_response take_response();
  [[nodiscard]] CURL* handle() const noexcept { return handle_; }

 private:
  void prepare_http();
  void set_timeout(duration timeout);
  static std::size_t on_body(char* data, std::size_t size, std::size_t count, void* self);
  static int on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t);

  CURL* const handle_;
  transfer_request request_;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_{nullptr,
                                                                       &curl_slist_free_all};
  std::string body_;
  std::chrono::steady_clock::time_point start_;
  socket_set own_sockets_;
  std::optional<resend_guard> guard_;  // only for HTTP
};

}  // namespace troupe::http

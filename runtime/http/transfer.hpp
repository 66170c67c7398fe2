#pragma once

#include <troupe/http.hpp>

#include <curl/curl.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::http {

struct transfer_request {
  std::string method = "POST";  // Empty for another protocol than HTTP.
  std::string url = {};
  http_fields headers = {};
  std::string_view body = {};  // It must outlive the transfer.
  duration timeout{0};         // 0: none
  std::uint64_t max_response_bytes = 0;
  bool cuts_response = false;  // Otherwise a longer one ends with CURLE_WRITE_ERROR.
  std::string ca_file = {};
  std::string certificate_file = {};
  std::string key_file = {};
  std::function<bool()> should_stop = {};  // is asked about once a second
};

/// The one set-up of libcurl. It follows no redirect and verifies certificates. It uses the proxy of the
/// environment, but never for loopback, whose keys travel in plain text. It keeps its connection from one
/// request to the next. For one thread at a time.
class transfer {
 public:
  transfer();
  transfer(const transfer&) = delete;
  transfer& operator=(const transfer&) = delete;
  ~transfer() { curl_easy_cleanup(handle_); }

  void prepare(transfer_request request);
  /// Blocks. A caller can give `handle` to a multi handle instead.
  [[nodiscard]] CURLcode perform() const { return curl_easy_perform(handle_); }
  /// As far as it has arrived; the status is 0 if nothing has. `retry_after` is a day at most.
  [[nodiscard]] http_response take_response();
  [[nodiscard]] CURL* handle() const noexcept { return handle_; }

 private:
  void prepare_http();
  static std::size_t on_body(char* data, std::size_t size, std::size_t count, void* self);
  static int on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t);

  CURL* const handle_;
  transfer_request request_;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_{nullptr,
                                                                       &curl_slist_free_all};
  std::string body_;
};

}  // namespace troupe::http

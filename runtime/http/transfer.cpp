#include "runtime/http/transfer.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "runtime/http/responses.hpp"

namespace troupe::http {

transfer::transfer() : handle_(curl_easy_init()) {
  if (handle_ == nullptr) throw std::runtime_error("libcurl cannot start");
}

void transfer::prepare(transfer_request request, socket_set& sockets) {
  curl_easy_reset(handle_);
  request_ = std::move(request);
  body_.clear();
  guard_.reset();
  start_ = std::chrono::steady_clock::now();
  curl_easy_setopt(handle_, CURLOPT_URL, request_.url.c_str());
  curl_easy_setopt(handle_, CURLOPT_NOSIGNAL, 1L);
  set_timeout(request_.timeout);
  // libcurl takes an address without a scheme for HTTP.
  const bool has_scheme = request_.url.find("://") != std::string::npos;
  if (is_loopback(host_in_url(concat({has_scheme ? "" : "http://", request_.url}))))
    curl_easy_setopt(handle_, CURLOPT_PROXY, "");
  for (const auto& [option, file] : {std::pair{CURLOPT_CAINFO, &request_.ca_file},
                                     {CURLOPT_SSLCERT, &request_.certificate_file},
                                     {CURLOPT_SSLKEY, &request_.key_file}}) {
    if (!file->empty()) curl_easy_setopt(handle_, option, file->c_str());
  }
  if (!request_.ca_file.empty()) {
    // Debian's libcurl has /etc/ssl/certs built in, beside the bundle that CURLOPT_CAINFO replaces.
    curl_easy_setopt(handle_, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    // Without such a folder it would keep the file's content for a day, and miss a new CA.
    curl_easy_setopt(handle_, CURLOPT_CA_CACHE_TIMEOUT, 0L);
  }
  curl_easy_setopt(handle_, CURLOPT_WRITEFUNCTION, &on_body);
  curl_easy_setopt(handle_, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(handle_, CURLOPT_XFERINFOFUNCTION, &on_progress);
  curl_easy_setopt(handle_, CURLOPT_XFERINFODATA, this);
  curl_easy_setopt(handle_, CURLOPT_NOPROGRESS, request_.should_stop ? 0L : 1L);
  if (request_.method.empty()) return;
  prepare_http();
  guard_.emplace(handle_, request_.method, sockets);
}

void transfer::set_timeout(duration timeout) {
  const auto rounded = std::chrono::ceil<std::chrono::milliseconds>(timeout);
  curl_easy_setopt(handle_, CURLOPT_TIMEOUT_MS, std::clamp<long>(rounded.count(), 0, INT32_MAX));
}

CURLcode transfer::perform() {
  std::optional<CURLcode> code;
  while (!code) code = finish(curl_easy_perform(handle_));
  return *code;
}

std::optional<CURLcode> transfer::finish(CURLcode code) {
  if (!guard_) return code;
  if (!guard_->prepare_restart(code)) return guard_->outcome(code);
  if (request_.timeout > duration{0}) {
    const duration elapsed = std::chrono::steady_clock::now() - start_;
    if (elapsed >= request_.timeout) return CURLE_OPERATION_TIMEDOUT;
    set_timeout(request_.timeout - elapsed);
  }
  return std::nullopt;
}

// To libcurl, "Name:" removes a header of its own, and "Name;" is one without a value.
void transfer::prepare_http() {
  headers_.reset(curl_slist_append(nullptr, "Expect:"));
  const auto append = [this](const std::string& line) {
    if (!headers_ || curl_slist_append(headers_.get(), line.c_str()) == nullptr)
      throw std::bad_alloc();
  };
  for (const auto& [name, value] : request_.headers)
    append(concat({name, value.empty() ? ";" : ": ", value}));
  append("Content-Type:");
  curl_easy_setopt(handle_, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(handle_, CURLOPT_HTTPHEADER, headers_.get());
  curl_easy_setopt(handle_, CURLOPT_USERAGENT, "troupe");
  if (request_.accepts_compression) curl_easy_setopt(handle_, CURLOPT_ACCEPT_ENCODING, "");
  const std::string& method = request_.method;
  curl_easy_setopt(handle_, CURLOPT_CUSTOMREQUEST, method.c_str());
  if (method == "HEAD") {
    curl_easy_setopt(handle_, CURLOPT_NOBODY, 1L);
  } else if (!request_.body.empty() || method == "POST" || method == "PUT" || method == "PATCH") {
    curl_easy_setopt(handle_, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request_.body.size()));
    curl_easy_setopt(handle_, CURLOPT_POSTFIELDS,
                     request_.body.empty() ? "" : request_.body.data());
  }
}

http_response transfer::take_response() {
  long status = 0;
  curl_off_t retry_after = 0;
  curl_easy_getinfo(handle_, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(handle_, CURLINFO_RETRY_AFTER, &retry_after);
  http_response response{
      .status = static_cast<int>(status),
      .content_type = {},
      .body = std::exchange(body_, {}),
      .retry_after = std::chrono::seconds(std::clamp<curl_off_t>(retry_after, 0, 86'400))};
  for (curl_header* header = nullptr;
       (header = curl_easy_nextheader(handle_, CURLH_HEADER, -1, header)) != nullptr;) {
    response.headers.emplace_back(header->name, header->value);
    if (equal_ignoring_case(header->name, "Content-Type")) response.content_type = header->value;
  }
  return response;
}

std::size_t transfer::on_body(char* data, std::size_t size, std::size_t count, void* self) {
  auto& open = *static_cast<transfer*>(self);
  const std::uint64_t room = open.request_.max_response_bytes - open.body_.size();
  if (size * count > room && !open.request_.cuts_response) return 0;
  open.body_.append(data, std::min(size * count, room));
  return size * count;
}

int transfer::on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<transfer*>(self)->request_.should_stop() ? 1 : 0;
}

blocking_client::blocking_client()
    : connection_(std::make_unique<transfer>().release(),
                  [](transfer* ended) { std::default_delete<transfer>()(ended); }) {}

result<http_response> blocking_client::send(transfer_request request) {
  connection_->prepare(std::move(request));
  const CURLcode code = connection_->perform();
  http_response response = connection_->take_response();
  if (code == CURLE_WRITE_ERROR) return error{errc::too_large, "the response is too large"};
  // A server that rejects a request may close the connection before it has read all of it.
  if (code == CURLE_OK || response.status >= 400) return response;
  return error{errc::unavailable, curl_easy_strerror(code)};
}

std::string gzip(std::string bytes) {
  http_response holder{.body = std::move(bytes)};
  compress(holder);
  return std::move(holder.body);
}

}  // namespace troupe::http

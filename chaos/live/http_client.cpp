#include "chaos/live/http_client.hpp"

#include <curl/curl.h>

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::chaos {

namespace {

struct easy_deleter {
  void operator()(CURL* easy) const noexcept { curl_easy_cleanup(easy); }
};
struct header_deleter {
  void operator()(curl_slist* headers) const noexcept { curl_slist_free_all(headers); }
};

struct http_transfer {
  std::unique_ptr<CURL, easy_deleter> easy;
  std::unique_ptr<curl_slist, header_deleter> headers;
  std::string request_body;
  std::string response_body;
  std::function<void(client_response)> done;
  bool was_sent = false;
};

// libcurl repeats a request whose kept connection dies, which would hide the loss from a check.
int send_only_once(void* transfer, char*, char*, int, int) {
  const bool was_sent = std::exchange(static_cast<http_transfer*>(transfer)->was_sent, true);
  return was_sent ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

std::size_t append_body(char* data, std::size_t size, std::size_t count, void* transfer) {
  static_cast<http_transfer*>(transfer)->response_body.append(data, size * count);
  return size * count;
}

std::unique_ptr<http_transfer> prepare(const std::string& url, std::string body, duration timeout,
                                       const std::vector<std::string>& headers,
                                       std::function<void(client_response)> done) {
  auto transfer = std::make_unique<http_transfer>();
  transfer->easy.reset(curl_easy_init());
  if (!transfer->easy) throw std::runtime_error("libcurl could not be initialised");
  transfer->request_body = std::move(body);
  transfer->done = std::move(done);
  auto* const easy = transfer->easy.get();
  curl_easy_setopt(easy, CURLOPT_URL, url.c_str());
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_PROXY, "");  // no proxy, because nodes listen on loopback
  curl_easy_setopt(
      easy, CURLOPT_TIMEOUT_MS,
      static_cast<long>(std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()));
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &append_body);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, transfer.get());
  curl_easy_setopt(easy, CURLOPT_PRIVATE, transfer.get());
  for (const auto& header : headers) {
    transfer->headers.reset(curl_slist_append(transfer->headers.release(), header.c_str()));
  }
  if (!transfer->request_body.empty()) {
    for (const char* line :
         {"Content-Type: application/x-protobuf", "Accept: application/x-protobuf", "Expect:"}) {
      transfer->headers.reset(curl_slist_append(transfer->headers.release(), line));
    }
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE, static_cast<long>(transfer->request_body.size()));
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, transfer->request_body.data());
    curl_easy_setopt(easy, CURLOPT_PREREQFUNCTION, &send_only_once);
    curl_easy_setopt(easy, CURLOPT_PREREQDATA, transfer.get());
  }
  if (transfer->headers) curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers.get());
  return transfer;
}

}  // namespace

class http_client::worker {
 public:
  worker() : multi_(curl_multi_init()) {
    if (multi_ == nullptr) throw std::runtime_error("libcurl could not be initialised");
    thread_ = std::thread([this] { run(); });
  }
  ~worker() {
    stopping_ = true;
    curl_multi_wakeup(multi_);
    thread_.join();
    for (const auto& [easy, transfer] : running_) curl_multi_remove_handle(multi_, easy);
    running_.clear();
    curl_multi_cleanup(multi_);
  }
  worker(const worker&) = delete;
  worker& operator=(const worker&) = delete;

  void add(std::unique_ptr<http_transfer> transfer) {
    {
      const std::lock_guard hold(lock_);
      waiting_.push_back(std::move(transfer));
    }
    curl_multi_wakeup(multi_);
  }

 private:
  void run() {
    while (!stopping_) {
      start_waiting();
      int running = 0;
      curl_multi_perform(multi_, &running);
      finish_transfers();
      constexpr int max_wait_ms = 1000;  // curl's timers and wake-ups end the wait earlier
      curl_multi_poll(multi_, nullptr, 0, max_wait_ms, nullptr);
    }
  }

  void start_waiting() {
    std::vector<std::unique_ptr<http_transfer>> started;
    {
      const std::lock_guard hold(lock_);
      started.swap(waiting_);
    }
    for (auto& transfer : started) {
      auto* const easy = transfer->easy.get();
      running_[easy] = std::move(transfer);
      curl_multi_add_handle(multi_, easy);
    }
  }

  void finish_transfers() {
    int left = 0;
    while (const auto* const message = curl_multi_info_read(multi_, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      auto* const easy = message->easy_handle;
      const auto code = message->data.result;
      client_response response;
      response.received = std::chrono::steady_clock::now();
      curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &response.status);
      if (code != CURLE_OK) {
        response.status = 0;
        response.error =
            curl_easy_strerror(code == CURLE_ABORTED_BY_CALLBACK ? CURLE_GOT_NOTHING : code);
        response.timed_out = code == CURLE_OPERATION_TIMEDOUT;
      }
      curl_multi_remove_handle(multi_, easy);
      const auto transfer = std::move(running_.extract(easy).mapped());
      response.body = std::move(transfer->response_body);
      transfer->done(std::move(response));  // must not throw
    }
  }

  CURLM* multi_;
  std::mutex lock_;
  std::vector<std::unique_ptr<http_transfer>> waiting_;
  std::map<CURL*, std::unique_ptr<http_transfer>> running_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

http_client::http_client(std::string token)
    : token_(std::move(token)), worker_(std::make_unique<worker>()) {}

std::vector<std::string> http_client::header_lines(const std::string& header) const {
  std::vector<std::string> out;
  if (!token_.empty()) out.push_back("Authorization: Bearer " + token_);
  if (!header.empty()) out.push_back(header);
  return out;
}

http_client::~http_client() = default;

void http_client::send(const std::string& url, std::string body, duration timeout,
                       std::function<void(client_response)> done) {
  worker_->add(prepare(url, std::move(body), timeout, header_lines({}), std::move(done)));
}

client_response http_client::get(const std::string& url, duration timeout,
                                 const std::string& header) {
  const auto promise = std::make_shared<std::promise<client_response>>();
  auto future = promise->get_future();
  worker_->add(prepare(url, {}, timeout, header_lines(header), [promise](client_response response) {
    promise->set_value(std::move(response));
  }));
  return future.get();
}

}  // namespace troupe::chaos

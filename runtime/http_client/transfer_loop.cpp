#include "runtime/http_client/transfer_loop.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::http {
namespace {

CURLM* new_multi_handle() {
  static const bool has_started = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  CURLM* const multi = has_started ? curl_multi_init() : nullptr;
  if (multi == nullptr) throw std::runtime_error("libcurl cannot start");
  // By default it closes the connections of a burst as its calls end.
  curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, 1024L);
  return multi;
}

}  // namespace

transfer_loop::transfer_loop()
    : multi_(new_multi_handle(), &curl_multi_cleanup),
      thread_(std::bind_front(&transfer_loop::run, this)) {}

void transfer_loop::start(transfer_request request, callback done) {
  std::list<open_transfer> single(1);
  open_transfer& added = single.front();
  request.body = added.body = request.body;
  request.accepts_compression = true;
  added.done = std::move(done);
  added.exchange.prepare(std::move(request), sockets_);
  // Otherwise the end of a transfer waits for a name server that hangs, and with it the whole loop.
  curl_easy_setopt(added.exchange.handle(), CURLOPT_QUICK_EXIT, 1L);
  const std::lock_guard hold(lock_);
  waiting_.splice(waiting_.end(), single);
  curl_multi_wakeup(multi_.get());
}

void transfer_loop::run(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { curl_multi_wakeup(multi_.get()); });
  std::list<open_transfer> running;
  while (!stop.stop_requested()) {
    admit(running);
    int unfinished = 0;
    curl_multi_perform(multi_.get(), &unfinished);
    finish_ended(running);
    // A transfer notices its `should_stop` only when it is performed.
    curl_multi_poll(multi_.get(), nullptr, 0, running.empty() ? 3'600'000 : 100, nullptr);
  }
  for (const open_transfer& open : running)
    curl_multi_remove_handle(multi_.get(), open.exchange.handle());
}

void transfer_loop::admit(std::list<open_transfer>& running) {
  std::list<open_transfer> arrived;
  if (const std::lock_guard hold(lock_); !waiting_.empty()) arrived.swap(waiting_);
  arrived.remove_if([this](const open_transfer& open) {
    if (curl_multi_add_handle(multi_.get(), open.exchange.handle()) == CURLM_OK) return false;
    open.done(CURLE_FAILED_INIT, {});
    return true;
  });
  running.splice(running.end(), arrived);
}

void transfer_loop::finish_ended(std::list<open_transfer>& running) {
  int unread = 0;
  while (const CURLMsg* message = curl_multi_info_read(multi_.get(), &unread)) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-union-access): libcurl has no other kind of message
    const CURLcode code = message->data.result;
    const auto ended =
        std::ranges::find(running, message->easy_handle,
                          [](const open_transfer& open) { return open.exchange.handle(); });
    curl_multi_remove_handle(multi_.get(), ended->exchange.handle());
    const std::optional<CURLcode> outcome = ended->exchange.finish(code);
    if (!outcome && curl_multi_add_handle(multi_.get(), ended->exchange.handle()) == CURLM_OK)
      continue;
    ended->done(outcome.value_or(CURLE_FAILED_INIT), ended->exchange.take_response());
    running.erase(ended);
  }
}

}  // namespace troupe::http

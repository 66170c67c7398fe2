#include <troupe/cache/redis_io.hpp>

#include <hiredis/hiredis.h>
#include <hiredis/sds.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <mutex>
#include <new>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/redis/redis_client.hpp"
#include "runtime/redis/redis_security.hpp"

namespace troupe::cache {

namespace {

using clock = std::chrono::steady_clock;

redis_reply to_reply(const redisReply& raw) {
  using kind = redis_reply::kind;
  switch (raw.type) {
    case REDIS_REPLY_NIL: return {};
    case REDIS_REPLY_STATUS: return {.type = kind::status, .text = {raw.str, raw.len}};
    case REDIS_REPLY_ERROR: return {.type = kind::error, .text = {raw.str, raw.len}};
    case REDIS_REPLY_STRING: return {.type = kind::string, .text = {raw.str, raw.len}};
    case REDIS_REPLY_INTEGER: return {.type = kind::integer, .integer = raw.integer};
    case REDIS_REPLY_ARRAY: {
      redis_reply out{.type = kind::array};
      for (std::size_t i = 0; i < raw.elements; ++i)
        out.elements.push_back(to_reply(*raw.element[i]));
      return out;
    }
    default: return {.type = kind::error, .text = "it is no Redis"};  // RESP3 was not asked for.
  }
}

struct tls_session {
  explicit tls_session(const net::tls_context& files) : stream(files, true) {}

  net::tls_stream stream;
  bool is_open = false;
  std::string unsent;
};

class redis_io final : public store_io {
 public:
  explicit redis_io(redis_options options)
      : options_(std::move(options)), wake_descriptor_(eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
    if (wake_descriptor_ < 0)
      throw std::runtime_error("no file descriptor is left for the link to Redis");
  }
  ~redis_io() override {
    stop();
    close(wake_descriptor_);
  }

  void start(std::function<void(store_reply)> on_reply) override {
    on_reply_ = std::move(on_reply);
    thread_ = std::thread([this] { run(); });
  }
  void submit(std::uint64_t call, command request) override {
    {
      const std::lock_guard lock(mutex_);
      queued_calls_.emplace_back(call, std::move(request));
    }
    wake();
  }
  void drop() override {
    drop_ = true;
    wake();
  }
  void stop() override {
    stop_ = true;
    wake();
    if (thread_.joinable()) thread_.join();
  }

 private:
  void wake() const {
    const std::uint64_t increment = 1;
    // If the counter is full, the thread has been woken already.
    [[maybe_unused]] const auto written = write(wake_descriptor_, &increment, sizeof increment);
  }

  void run() {
    net::block_sigpipe();
    while (!stop_) {
      client_.tick(clock::now());
      execute_actions();
      wait();
      if (drop_.exchange(false)) client_.drop(clock::now());
      start_calls();
      execute_actions();
    }
    execute(redis_client::close_socket{});
  }

  void start_calls() {
    std::deque<std::pair<std::uint64_t, command>> queued;
    {
      const std::lock_guard lock(mutex_);
      queued.swap(queued_calls_);
    }
    for (const auto& [call, request] : queued) client_.submit(call, request);
  }

  void execute_actions() {
    while (auto action = client_.next_action())
      std::visit([this](auto& alternative) { execute(std::move(alternative)); }, *action);
  }
  void execute(redis_client::open_socket) {
    context_ = redisConnectNonBlock(options_.address.c_str(), options_.port);
    if (context_ == nullptr) return fail("no memory for a connection");
    if (context_->err != 0) return fail(context_->errstr);
    connecting_ = true;
    if (!options_.tls.enabled) return;
    const result<net::tls_context> files = read_tls_files(options_.tls);
    if (!files) return fail(files.error().text);
    net::tls_stream& stream = tls_.emplace(*files).stream;
    stream.use_socket(context_->fd);
    if (const error problem = stream.expect_peer(options_.address)) fail(problem.text);
  }
  void execute(redis_client::close_socket) {
    tls_.reset();
    if (auto* old = std::exchange(context_, nullptr)) redisFree(old);
    connecting_ = has_unsent_ = false;
  }
  void execute(const redis_command& words) {
    if (context_ == nullptr) return;  // The socket could not be opened.
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (const auto& word : words) {
      texts.push_back(word.data());
      sizes.push_back(word.size());
    }
    const auto count = static_cast<int>(words.size());
    if (tls_) {
      char* formatted = nullptr;
      const auto size = redisFormatCommandArgv(&formatted, count, texts.data(), sizes.data());
      if (size < 0) throw std::bad_alloc();
      const std::unique_ptr<char, decltype(&redisFreeCommand)> owner(formatted, redisFreeCommand);
      tls_->unsent.append(formatted, static_cast<std::size_t>(size));
    } else if (redisAppendCommandArgv(context_, count, texts.data(), sizes.data()) != REDIS_OK) {
      throw std::bad_alloc();  // the only possible cause
    }
    has_unsent_ = true;
  }
  void execute(store_reply reply) {
    if (!stop_) on_reply_(std::move(reply));
  }

  void fail(const std::string& reason) { client_.disconnect(reason, clock::now()); }

  // Waits until there is something else to do. Meanwhile reads and writes what the socket is ready
  // for.
  void wait() {
    std::array<pollfd, 2> files{pollfd{wake_descriptor_, POLLIN, 0}, pollfd{-1, 0, 0}};
    if (context_ != nullptr) {
      const bool writes = tls_ && !tls_->is_open ? SSL_want_write(tls_->stream.get()) : has_unsent_;
      const int events = POLLIN | (writes || connecting_ ? POLLOUT : 0);
      files[1] = {context_->fd, static_cast<short>(events), 0};
    }
    int timeout_ms = -1;
    if (const auto due = client_.next_due()) {
      const auto remaining_ms =
          std::chrono::ceil<std::chrono::milliseconds>(*due - clock::now()).count();
      timeout_ms = static_cast<int>(std::clamp<std::int64_t>(remaining_ms, 0, 60'000));
    }
    if (poll(files.data(), files.size(), timeout_ms) <= 0) return;
    if (files[0].revents != 0) {
      std::uint64_t counter = 0;
      [[maybe_unused]] const auto size = read(wake_descriptor_, &counter, sizeof counter);
    }
    if (context_ != nullptr && files[1].revents != 0) handle_events(files[1].revents);
  }

  // Reads or writes, depending on what the socket is ready for. This may end the connection.
  void handle_events(short events) {
    if (std::exchange(connecting_, false)) {
      int socket_error = 0;
      socklen_t size = sizeof socket_error;
      getsockopt(context_->fd, SOL_SOCKET, SO_ERROR, &socket_error, &size);
      if (socket_error != 0) return fail(std::generic_category().message(socket_error));
    }
    if (tls_) {
      if (const error problem = exchange_by_tls(*tls_)) return fail(problem.text);
      return take_replies();
    }
    if (has_unsent_ && (events & POLLOUT) != 0) {
      int all_written = 0;
      if (redisBufferWrite(context_, &all_written) != REDIS_OK) return fail(context_->errstr);
      has_unsent_ = all_written == 0;
    }
    if ((events & (POLLIN | POLLERR | POLLHUP)) == 0) return;
    if (redisBufferRead(context_) != REDIS_OK) return fail(context_->errstr);
    take_replies();
  }

  // Debian's hiredis has no TLS of its own.
  [[nodiscard]] error exchange_by_tls(tls_session& session) {
    if (!session.is_open) {
      const result<bool> is_complete = session.stream.shake_hands();
      if (!is_complete || !*is_complete) return is_complete ? error{} : is_complete.error();
      session.is_open = true;
    }
    // It reads first, because a server that rejects the client's certificate says so before it closes.
    std::array<char, std::size_t{16} << 10U>
        record{};  // None is longer, so none stays hidden from `poll`.
    const result<std::size_t> received = session.stream.read(record);
    if (!received) return received.error();
    if (*received > 0 && redisReaderFeed(context_->reader, record.data(), *received) != REDIS_OK)
      return {errc::unavailable, context_->reader->errstr};
    std::string_view unsent = session.unsent;
    while (!unsent.empty()) {
      const result<std::size_t> sent = session.stream.write(unsent);
      if (!sent) return sent.error();
      if (*sent == 0) break;
      unsent.remove_prefix(*sent);
    }
    has_unsent_ = !unsent.empty();
    session.unsent.erase(0, session.unsent.size() - unsent.size());
    return {};
  }

  // Only the reader of hiredis is used, because its event loop ends the process when a reply
  // arrives that belongs to no command.
  void take_replies() {
    for (;;) {
      void* raw_reply = nullptr;
      if (redisReaderGetReply(context_->reader, &raw_reply) != REDIS_OK) {
        return fail(context_->reader->errstr);
      }
      if (raw_reply == nullptr) break;
      const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply(
          static_cast<redisReply*>(raw_reply), &freeReplyObject);
      client_.handle_reply(to_reply(*reply), clock::now());
    }
    client_.handle_partial_reply(sdslen(context_->reader->buf), clock::now());
  }

  const redis_options options_;
  const int wake_descriptor_;
  std::function<void(store_reply)> on_reply_;
  std::thread thread_;
  std::mutex mutex_;
  std::deque<std::pair<std::uint64_t, command>> queued_calls_;
  std::atomic<bool> stop_ = false;
  std::atomic<bool> drop_ = false;

  // Only `thread_` uses the members below.
  redis_client client_{options_};
  redisContext* context_ = nullptr;
  std::optional<tls_session> tls_;
  bool connecting_ = false;
  bool has_unsent_ = false;
};

}  // namespace

std::unique_ptr<store_io> make_redis_io(redis_options options) {
  require_safe_way(options);
  return std::make_unique<redis_io>(std::move(options));
}

}  // namespace troupe::cache

#include "runtime/discovery/cache/redis_io.hpp"

#include <troupe/support/hex.hpp>

#include <hiredis/hiredis.h>
#include <hiredis/sds.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <deque>
#include <mutex>
#include <new>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "actors/discovery/cache/result_codec.hpp"

namespace troupe::cache {

namespace {

using clock = std::chrono::steady_clock;
using kind = store_reply::kind;

// The number of keys that one step of a SCAN looks at.
constexpr const char* scan_step = "500";

std::string key_prefix() {
  std::string out("troupe:");
  return out.append(std::to_string(stored_format)).append(":");
}

std::string redis_key(std::uint64_t model_version, const content_hash& key) {
  return key_prefix().append(hex_number(model_version, 16)).append(":").append(to_string(key));
}

/// A call of `store_io` whose replies from Redis have not all arrived.
struct open_call {
  std::uint64_t id = 0;
  std::shared_ptr<const std::string> bytes = {};  // for a get: the value, once it has arrived
  bool failed = false;
  std::string pattern = {};  // for a forget: the keys to delete
};

}  // namespace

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
  using clock_time = clock::time_point;

  void wake() const {
    const std::uint64_t increment = 1;
    // If the counter is full, the thread has been woken already.
    [[maybe_unused]] const auto written = write(wake_descriptor_, &increment, sizeof increment);
  }

  void run() {
    // If the peer has closed the connection, write() must fail instead of ending this process.
    sigset_t pipe;
    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe, nullptr);
    while (!stop_) {
      if (context_ == nullptr && clock::now() >= next_connect_time_) connect();
      wait();
      if (drop_.exchange(false) && context_ != nullptr) disconnect("it does not answer");
      if (context_ != nullptr && !ready_ && clock::now() >= connect_deadline_)
        disconnect("it does not let us in");
      start_calls();
    }
    disconnect("stopping");
  }

  void connect() {
    disconnect_reason_.clear();
    connect_deadline_ = clock::now() + options_.connect_timeout;
    context_ = redisConnectNonBlock(options_.address.c_str(), options_.port);
    if (context_ == nullptr) return disconnect("no memory for a connection");
    if (context_->err != 0) return disconnect(context_->errstr);
    connecting_ = true;
    if (!options_.password.empty()) send(&redis_io::on_auth, nullptr, {"AUTH", options_.password});
    send(&redis_io::on_ping, nullptr, {"PING"});
  }

  /// Closes the connection, if there is one, and schedules the next attempt to connect.
  void disconnect(const std::string& reason) {
    if (disconnect_reason_.empty()) disconnect_reason_ = reason;
    if (auto* old = std::exchange(context_, nullptr)) redisFree(old);
    schedule_reconnect();
  }

  void schedule_reconnect() {
    ready_ = connecting_ = has_unsent_ = false;
    expected_replies_.clear();
    open_calls_.clear();
    const auto pause = std::min(options_.reconnect_base * (1U << std::min(connect_attempts_, 16U)),
                                options_.reconnect_max);
    ++connect_attempts_;
    next_connect_time_ = clock::now() + pause;
    std::string reason(options_.address);
    reason.append(":")
        .append(std::to_string(options_.port))
        .append(": ")
        .append(disconnect_reason_);
    report({.call = 0, .type = kind::down, .bytes = {}, .ttl = {}, .reason = std::move(reason)});
  }

  void report(store_reply reply) {
    if (!stop_) on_reply_(std::move(reply));
  }

  // Waits until there is something else to do. Meanwhile reads and writes what the socket is ready
  // for.
  void wait() {
    std::array<pollfd, 2> files{pollfd{wake_descriptor_, POLLIN, 0}, pollfd{-1, 0, 0}};
    if (context_ != nullptr) {
      const int events = POLLIN | (has_unsent_ || connecting_ ? POLLOUT : 0);
      files[1] = {context_->fd, static_cast<short>(events), 0};
    }
    auto deadline = clock_time::max();
    if (context_ == nullptr) deadline = next_connect_time_;
    if (context_ != nullptr && !ready_) deadline = connect_deadline_;
    int timeout_ms = -1;
    if (deadline != clock_time::max()) {
      const auto remaining_ms =
          std::chrono::ceil<std::chrono::milliseconds>(deadline - clock::now()).count();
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
      if (socket_error != 0) return disconnect(std::generic_category().message(socket_error));
    }
    if (has_unsent_ && (events & POLLOUT) != 0) {
      int all_written = 0;
      if (redisBufferWrite(context_, &all_written) != REDIS_OK) return disconnect(context_->errstr);
      has_unsent_ = all_written == 0;
    }
    if ((events & (POLLIN | POLLERR | POLLHUP)) == 0) return;
    if (redisBufferRead(context_) != REDIS_OK) return disconnect(context_->errstr);
    take_replies();
  }

  // Only the reader of hiredis is used, because its event loop ends the process when a reply
  // arrives that belongs to no command.
  void take_replies() {
    for (;;) {
      void* raw_reply = nullptr;
      if (redisReaderGetReply(context_->reader, &raw_reply) != REDIS_OK) {
        return disconnect(context_->reader->errstr);
      }
      if (raw_reply == nullptr) break;
      const std::unique_ptr<redisReply, decltype(&freeReplyObject)> reply(
          static_cast<redisReply*>(raw_reply), &freeReplyObject);
      if (expected_replies_.empty()) return disconnect("it answers what nobody asked for");
      const auto expected = expected_replies_.front();
      expected_replies_.pop_front();
      (this->*expected.handler)(reply.get(), expected.call);
      if (rejected_) break;
    }
    if (std::exchange(rejected_, false)) return disconnect("it does not let us in");
    if (sdslen(context_->reader->buf) > options_.reply_limit_bytes) {
      disconnect("its reply is longer than any answer of ours");
    }
  }

  // ---- calls

  void start_calls() {
    std::deque<std::pair<std::uint64_t, command>> queued;
    {
      const std::lock_guard lock(mutex_);
      queued.swap(queued_calls_);
    }
    for (auto& [call, request] : queued) {
      if (context_ == nullptr || !ready_) {
        report({.call = call, .type = kind::lost});
        continue;
      }
      std::visit([this, id = call](const auto& one) { execute(id, one); }, request);
    }
  }

  void execute(std::uint64_t id, const store_get& request) {
    auto* call = add_call({id});
    const auto key = redis_key(request.model_version, request.key);
    send(&redis_io::on_value, call, {"GET", key});
    send(&redis_io::on_ttl, call, {"PTTL", key});
  }
  void execute(std::uint64_t id, const store_put& request) {
    const auto ttl_ms = std::chrono::duration_cast<std::chrono::milliseconds>(request.ttl).count();
    send(&redis_io::on_stored, add_call({id}),
         {"SET", redis_key(request.model_version, request.key), *request.bytes, "PX",
          std::to_string(std::max<std::int64_t>(1, ttl_ms))});
  }
  void execute(std::uint64_t id, const store_forget& request) {
    auto pattern = key_prefix();
    if (request.model_version) pattern.append(hex_number(*request.model_version, 16)).append(":");
    auto* call = add_call({id});
    call->pattern = pattern.append("*");
    scan(call, "0");
  }
  void scan(open_call* call, std::string_view cursor) {
    send(&redis_io::on_scanned, call, {"SCAN", cursor, "MATCH", call->pattern, "COUNT", scan_step});
  }

  open_call* add_call(open_call call) {
    open_calls_.push_back(std::make_unique<open_call>(std::move(call)));
    return open_calls_.back().get();
  }
  void finish(open_call* call, store_reply reply) {
    std::erase_if(open_calls_, [call](const auto& one) { return one.get() == call; });
    report(std::move(reply));
  }

  using reply_handler = void (redis_io::*)(const redisReply*, open_call*);

  /// The handler of a reply that has not arrived yet, and the call that it belongs to.
  struct expected_reply {
    reply_handler handler = nullptr;
    open_call* call = nullptr;
  };

  void send(reply_handler handler, open_call* call, const std::vector<std::string_view>& words) {
    std::vector<const char*> texts;
    std::vector<std::size_t> sizes;
    for (const auto& word : words) {
      texts.push_back(word.data());
      sizes.push_back(word.size());
    }
    const auto count = static_cast<int>(words.size());
    if (redisAppendCommandArgv(context_, count, texts.data(), sizes.data()) != REDIS_OK) {
      throw std::bad_alloc();  // the only possible cause
    }
    expected_replies_.push_back({handler, call});
    has_unsent_ = true;
  }

  static std::string text_of(const redisReply* reply) {
    const bool has_text = reply->type == REDIS_REPLY_STRING || reply->type == REDIS_REPLY_STATUS ||
                          reply->type == REDIS_REPLY_ERROR;
    return has_text ? std::string(reply->str, reply->len) : std::string{};
  }

  void on_auth(const redisReply* reply, open_call*) {
    if (reply->type != REDIS_REPLY_ERROR) return;
    disconnect_reason_ = "it refuses the password of cache.redis_password_file: ";
    disconnect_reason_ += text_of(reply);
  }
  void on_ping(const redisReply* reply, open_call*) {
    if (reply->type == REDIS_REPLY_STATUS && text_of(reply) == "PONG") {
      ready_ = true;
      connect_attempts_ = 0;
      disconnect_reason_.clear();  // a server that needs no password rejects AUTH and serves anyway
      return report({.call = 0, .type = kind::up});
    }
    if (disconnect_reason_.empty()) {
      disconnect_reason_ = reply->type == REDIS_REPLY_ERROR ? text_of(reply) : "it is no Redis";
    }
    rejected_ = true;
  }
  void on_value(const redisReply* reply, open_call* call) {
    if (reply->type == REDIS_REPLY_STRING) {
      call->bytes = std::make_shared<const std::string>(reply->str, reply->len);
    } else if (reply->type != REDIS_REPLY_NIL) {
      call->failed = true;  // a key of another type, or no permission
    }
  }
  void on_ttl(const redisReply* reply, open_call* call) {
    const auto id = call->id;
    if (call->failed || reply->type != REDIS_REPLY_INTEGER) {
      return finish(call, {.call = id, .type = kind::rejected});
    }
    const duration ttl = std::chrono::milliseconds(std::max<std::int64_t>(0, reply->integer));
    finish(call, {.call = id, .type = kind::value, .bytes = std::move(call->bytes), .ttl = ttl});
  }
  void on_stored(const redisReply* reply, open_call* call) {
    finish(call, {.call = call->id,
                  .type = reply->type == REDIS_REPLY_STATUS ? kind::done : kind::rejected});
  }
  void on_scanned(const redisReply* reply, open_call* call) {
    const bool is_valid = reply->type == REDIS_REPLY_ARRAY && reply->elements == 2 &&
                          reply->element[0]->type == REDIS_REPLY_STRING &&
                          reply->element[1]->type == REDIS_REPLY_ARRAY;
    if (!is_valid) return finish(call, {.call = call->id, .type = kind::rejected});
    std::vector<std::string_view> words{"UNLINK"};
    const auto* keys = reply->element[1];
    for (std::size_t i = 0; i < keys->elements; ++i) {
      const auto* key = keys->element[i];
      if (key->type == REDIS_REPLY_STRING) words.emplace_back(key->str, key->len);
    }
    if (words.size() > 1) send(&redis_io::on_unlinked, call, words);
    const auto cursor = text_of(reply->element[0]);
    if (cursor != "0") return scan(call, cursor);
    // The reply to this command arrives after that of the last UNLINK.
    send(&redis_io::on_forgotten, call, {"PING"});
  }
  void on_unlinked(const redisReply* reply, open_call* call) {
    if (reply->type != REDIS_REPLY_INTEGER) call->failed = true;
  }
  void on_forgotten(const redisReply*, open_call* call) {
    finish(call, {.call = call->id, .type = call->failed ? kind::rejected : kind::done});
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
  redisContext* context_ = nullptr;
  std::deque<expected_reply> expected_replies_;  // in the order of the commands
  bool connecting_ = false;
  bool has_unsent_ = false;
  bool rejected_ = false;
  bool ready_ = false;
  std::uint32_t connect_attempts_ = 0;
  clock_time next_connect_time_;
  clock_time connect_deadline_;
  std::string disconnect_reason_;
  std::vector<std::unique_ptr<open_call>> open_calls_;
};

std::unique_ptr<store_io> make_redis_io(redis_options options) {
  return std::make_unique<redis_io>(std::move(options));
}

}  // namespace troupe::cache

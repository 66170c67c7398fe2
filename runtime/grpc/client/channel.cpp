#include "runtime/grpc/client/channel.hpp"

#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/support/text.hpp>

#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <system_error>

#include "runtime/grpc/client/call_rules.hpp"

namespace troupe::grpc_client {
namespace {

constexpr duration max_connect_time = std::chrono::seconds(20);
constexpr duration min_connect_pause = std::chrono::milliseconds(50);
constexpr duration max_connect_pause = std::chrono::seconds(5);
constexpr std::uint32_t max_rejections = 3;
constexpr int max_transfers_in_turn = 16;  // so that a server that never pauses holds up nothing

}  // namespace

time_point deadline_after(duration timeout) {
  const time_point now = std::chrono::steady_clock::now();
  return now + std::min(timeout, time_point::max() - now);
}

channel::wake_signal::wake_signal() : descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "eventfd");
}

channel::wake_signal::~wake_signal() { ::close(descriptor); }

channel::connection::connection(const server_address& address, const grpc_target& target,
                                time_point now)
    : socket(address, target), session(max_body_bytes(target)), started(now) {}

error channel::connection::read(time_point now) {
  if (!session.has_settings() && now - started > max_connect_time)
    return {errc::unavailable, "the server has not begun with HTTP/2 within 20 s"};
  const result<bool> connected = socket.connect(now);
  if (!connected) return connected.error();
  is_open = *connected;
  std::array<char, 16U << 10U> buffer{};
  for (int turn = 0; is_open && turn < max_transfers_in_turn; ++turn) {
    const result<std::size_t> size = socket.read(buffer);
    if (!size) return size.error();
    if (*size == 0) break;
    if (error problem = session.receive({buffer.data(), *size})) return problem;
  }
  return {};
}

error channel::connection::write() {
  for (int turn = 0; is_open; ++turn) {
    if (error problem = output.empty() ? session.write_to(output) : error{}) return problem;
    if (output.empty() || turn == max_transfers_in_turn) break;
    const result<std::size_t> size = socket.write(output);
    if (!size) return size.error();
    if (*size == 0) break;
    output.erase(0, *size);
  }
  return {};
}

channel::channel(server_address address, grpc_target target)
    : address_(std::move(address)),
      target_(std::move(target)),
      thread_(std::bind_front(&channel::run, this)) {}

void channel::start(exchange request) {
  const std::lock_guard hold(lock_);
  if (arrivals_.empty()) eventfd_write(wake_.descriptor, 1);
  arrivals_.push_back(std::move(request));
}

void channel::run(const std::stop_token& stop) {
  sigset_t blocked;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &blocked, nullptr);
  const std::stop_callback wake(stop, [this] { eventfd_write(wake_.descriptor, 1); });
  while (!stop.stop_requested()) {
    const time_point now = std::chrono::steady_clock::now();
    take_arrivals(now);
    // Reading comes first, so that no request goes to a connection whose end has already arrived.
    for (connection& open : connections_) {
      open.failure = open.read(now);
      if (open.failure) continue;
      open.session.expire(now);
      admit(open, now);
      open.failure = open.write();
    }
    connections_.remove_if([&](connection& open) { return collect(open, now); });
    connect_if_needed(now);
    wait(now);
  }
}

void channel::take_arrivals(time_point now) {
  {
    const std::lock_guard hold(lock_);
    std::ranges::move(arrivals_, std::back_inserter(waiting_));
    arrivals_.clear();
  }
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    if (!next->expire(now)) {
      ++next;
      continue;
    }
    next->done(std::move(next->response));
    next = waiting_.erase(next);
  }
}

// While the server does not read, requests stay here, where they expire without a trace.
void channel::admit(connection& newest, time_point now) {
  while (newest.output.empty() && newest.session.has_room()) {
    newest.was_usable = true;  // also if its calls have expired meanwhile
    failures_ = 0;
    if (waiting_.empty()) return;
    set_timeout(waiting_.front().headers, waiting_.front().deadline - now);
    newest.session.start(std::move(waiting_.front()));
    waiting_.pop_front();
  }
}

bool channel::collect(connection& open, time_point now) {
  if (open.failure) open.session.close(open.failure.text);
  for (exchange& ended : open.session.take_ended()) {
    // A server resets a stream at its deadline, which is then the better explanation.
    const bool is_over = ended.response.end != exchange_end::complete &&
                         ended.expire(std::chrono::steady_clock::now());
    if (is_over || ended.response.end != exchange_end::unprocessed ||
        ++ended.rejections == max_rejections) {
      ended.done(std::move(ended.response));
      continue;
    }
    ended.response = {};
    ended.sent_bytes = ended.metadata_bytes = 0;
    waiting_.push_front(std::move(ended));
  }
  if (!open.failure && !(open.session.is_draining() && open.session.is_idle())) return false;
  if (!open.was_usable) {
    last_failure_ = open.failure ? open.failure.text : "the server takes no calls, or lacks HTTP/2";
    next_connection_ =
        now + resilience::exponential_backoff(min_connect_pause, max_connect_pause, ++failures_);
  }
  return true;
}

void channel::connect_if_needed(time_point now) {
  if (waiting_.empty() || (!connections_.empty() && !connections_.back().session.is_draining()))
    return;
  if (now >= next_connection_) {
    try {
      connections_.emplace_back(address_, target_, now);
      return;
    } catch (const std::system_error& no_thread) {
      last_failure_ = no_thread.what();
      next_connection_ = now + min_connect_pause;
    }
  }
  for (const exchange& request : std::exchange(waiting_, {})) {
    request.done({.end = exchange_end::unprocessed,
                  .reason = concat({"no connection: ", last_failure_}),
                  .retry_after = next_connection_ - now});
  }
}

// Callers learn of a deadline or a cancellation from their service. Here these only free the stream, which may be 20 ms late.
void channel::wait(time_point now) {
  std::vector<pollfd> watched{{wake_.descriptor, POLLIN, 0}};
  int milliseconds = waiting_.empty() ? 3'600'000 : 20;
  for (const connection& open : connections_) {
    watched.push_back(open.socket.interest(!open.output.empty()));
    if (!open.session.is_idle() || !open.session.has_settings())
      milliseconds = std::min(milliseconds, 20);
    if (!open.is_open && now - open.started < min_connect_pause)
      milliseconds = std::min(milliseconds, 1);
    if (!waiting_.empty() && open.output.empty() && open.session.has_room()) milliseconds = 0;
  }
  ::poll(watched.data(), watched.size(), milliseconds);
  eventfd_t count = 0;
  if (watched.front().revents != 0) eventfd_read(wake_.descriptor, &count);
}

}  // namespace troupe::grpc_client

#include "runtime/cluster/transport/socket_link.hpp"

#include <troupe/support/text.hpp>

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {
namespace {

// The link rejects payload at half of this. Only a peer that sends and never reads gets here.
constexpr std::uint64_t max_buffered_messages = 8;
constexpr std::size_t max_spare_bytes = 1U << 20U;

bool would_block() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

socket_link::socket_link(connection_id id, bool is_outgoing, std::shared_ptr<link_home> its_home)
    : link(id, is_outgoing, std::move(its_home)), is_outgoing_(is_outgoing) {
  if (!home().hub->desired()->credentials.context)
    handshake_.emplace(home().hub->setup().secret, is_outgoing, random_secret_bytes());
}

socket_ends socket_link::ends() const {
  const std::lock_guard hold(socket_lock_);
  return ends_.value_or(socket_ends());
}

std::string socket_link::path() const {
  const auto [local, remote] = ends();
  return concat(
      {(is_outgoing_ ? local : remote).text(), " ", (is_outgoing_ ? remote : local).text()});
}

void socket_link::sign(wire::Frame& own) {
  if (handshake_) handshake_->sign(own, path());
}

std::optional<link::ending> socket_link::verify(const wire::Frame& of_peer) {
  if (!handshake_) return std::nullopt;
  const auto is_same_user = [this] {
    return user_of_peer(ends()).transform([](uid_t user) { return user == ::geteuid(); });
  };
  const error problem = handshake_->check(of_peer, {.path = path(), .is_same_user = is_same_user});
  if (!problem) return std::nullopt;
  if (problem.code == errc::unavailable) return ending{std::nullopt, problem.text};
  return ending{rejection::secret, problem.text};
}

error socket_link::attach(int descriptor, link_thread& thread, std::optional<tls_session> tls) {
  const std::lock_guard hold(socket_lock_);
  events_ = EPOLLIN;
  if (!thread.add(descriptor, events_, std::static_pointer_cast<socket_link>(shared_from_this()))) {
    error problem = net::socket_error(errno);
    ::close(descriptor);
    return problem;
  }
  descriptor_ = descriptor;
  thread_ = &thread;
  if (tls) tls_.emplace(*std::move(tls));
  write();
  return {};
}

bool socket_link::has_expired(std::time_t now) const {
  const std::lock_guard hold(socket_lock_);
  return tls_ && tls_->has_expired(now);
}

bool socket_link::may_use_name(const std::string& name) const {
  const std::lock_guard hold(socket_lock_);
  return !tls_ || tls_->certifies(name);
}

void socket_link::flush() {
  const std::lock_guard hold(socket_lock_);
  write();
}

// A socket that is shut down becomes readable, which ends the link.
void socket_link::write() {
  if (descriptor_ < 0 || is_shut_down_) return;
  spare_ = take_output(std::move(spare_));
  if (tls_) {
    tls_->send(spare_);
    spare_ = tls_->take_output();
  }
  if (unsent_.empty()) {
    unsent_.swap(spare_);
  } else {
    unsent_ += spare_;
  }
  if (const std::string_view rest = std::string_view(unsent_).substr(unsent_offset_);
      !rest.empty()) {
    const ssize_t written = ::send(descriptor_, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (written < 0 && !would_block()) {
      is_refused_ |= errno == ECONNREFUSED;
      unsent_offset_ = unsent_.size();
      ::shutdown(descriptor_, SHUT_RDWR);
    }
    if (written > 0) unsent_offset_ += static_cast<std::size_t>(written);
  }
  if (2 * unsent_offset_ >= unsent_.size()) unsent_.erase(0, std::exchange(unsent_offset_, 0));
  if (spare_.capacity() > max_spare_bytes) std::string().swap(spare_);
  update_events(false);
}

// A socket that is shut down is read to its end. Otherwise its close could discard the last bytes for the peer.
void socket_link::update_events(bool needs_flush) {
  if (descriptor_ < 0) return;
  const bool reads = is_shut_down_ || wants_input();
  const bool writes = !is_shut_down_ && (needs_flush || !unsent_.empty());
  const std::uint32_t events = (reads ? EPOLLIN : 0U) | (writes ? EPOLLOUT : 0U);
  if (std::exchange(events_, events) != events) thread_->change(descriptor_, events);
}

void socket_link::request_flush() {
  const std::lock_guard hold(socket_lock_);
  update_events(true);
}

void socket_link::resume_input() { flush(); }

void socket_link::shut_down() {
  const std::lock_guard hold(socket_lock_);
  write();
  is_shut_down_ = true;
  if (descriptor_ >= 0) ::shutdown(descriptor_, SHUT_RDWR);
  update_events(false);
}

void socket_link::release() {
  const std::lock_guard hold(socket_lock_);
  ::shutdown(descriptor_, SHUT_RDWR);
  ::close(std::exchange(descriptor_, -1));
}

void socket_link::handle(std::uint32_t events, std::span<char> buffer) {
  bool needs_actor = false;
  try {
    if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0) needs_actor = read(buffer);
    flush();
  } catch (const std::exception& problem) {
    std::ignore = receive(ending{std::nullopt, problem.what()});
    needs_actor = true;
  }
  if (needs_actor) home().post([source = id()](link_set& links) { links.read(source); });
}

bool socket_link::read(std::span<char> buffer) {
  std::unique_lock hold(socket_lock_);
  const ssize_t count = ::recv(descriptor_, buffer.data(), buffer.size(), 0);
  if (count < 0 && would_block()) return false;
  if (count <= 0) {
    is_refused_ |= count < 0 && errno == ECONNREFUSED;
    thread_->remove(descriptor_);
    ::close(std::exchange(descriptor_, -1));
    return receive(
        ending{std::nullopt, "the peer has refused or closed the connection", is_refused_});
  }
  if (is_shut_down_) return false;
  if (!ends_) ends_ = ends_of(descriptor_);
  if (unsent_.size() - unsent_offset_ >
      max_buffered_messages * home().hub->settings().message_limit_bytes)
    return receive(ending{rejection::limit, "it does not read what it asks for"});
  const std::string_view bytes(buffer.data(), static_cast<std::size_t>(count));
  if (!tls_) {
    hold.unlock();
    return receive(bytes);
  }
  const result<std::string> plain = tls_->receive(bytes);
  hold.unlock();
  return plain ? receive(*plain) : receive(ending{rejection::tls, plain.error().text});
}

}  // namespace troupe::cluster

#pragma once

#include "runtime/cluster/transport/link.hpp"
#include "runtime/cluster/transport/link_thread.hpp"
#include "runtime/cluster/transport/secret_handshake.hpp"
#include "runtime/cluster/transport/socket_owner.hpp"

namespace troupe::cluster {

/// A link over TCP, with TLS if the node has a certificate, and else with a `secret_handshake`.
/// Its `link_thread` reads and decrypts, and alone closes the socket.
/// Whoever flushes encrypts and writes.
///
/// Thread-safe. Its mutex is taken before that of its base.
class socket_link final : public link, public link_thread::watcher {
 public:
  socket_link(connection_id id, bool is_outgoing, std::shared_ptr<link_home> its_home);

  /// Takes over the descriptor, also if it returns an error.
  [[nodiscard]] error attach(int descriptor, link_thread& thread, std::optional<tls_session> tls);
  [[nodiscard]] bool has_expired(std::time_t now) const;

  void flush() override;
  void shut_down() override;
  [[nodiscard]] bool may_use_name(const std::string& name) const override;
  void sign(wire::Frame& own) override;
  [[nodiscard]] std::optional<ending> verify(const wire::Frame& of_peer) override;

 private:
  void handle(std::uint32_t events, std::span<char> buffer) override;
  void release() override;
  void request_flush() override;
  void resume_input() override;

  /// Returns whether the actor must be told.
  [[nodiscard]] bool read(std::span<char> buffer);
  [[nodiscard]] socket_ends ends() const;
  [[nodiscard]] std::string path() const;
  // These need the lock.
  void write();
  void update_events(bool needs_flush);

  const bool is_outgoing_;
  std::optional<secret_handshake> handshake_;  // Only the actor uses it.
  mutable std::mutex socket_lock_;
  std::optional<socket_ends> ends_;  // from the first input on
  int descriptor_ = -1;              // before `attach`, and after its end
  link_thread* thread_ = nullptr;
  std::optional<tls_session> tls_;
  std::string unsent_;  // that the kernel has not taken, from `unsent_offset_` on
  std::size_t unsent_offset_ = 0;
  std::string spare_;
  std::uint32_t events_ = 0;
  bool is_shut_down_ = false;
  bool is_refused_ = false;
};

}  // namespace troupe::cluster

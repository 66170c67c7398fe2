#pragma once

#include <troupe/error.hpp>

#include <functional>
#include <optional>
#include <string>

#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// Returns 32 bytes that nobody can guess. Throws std::runtime_error if the system has none.
[[nodiscard]] std::string random_secret_bytes();

/// The part of a handshake without TLS in which both nodes prove that they know the secret of their cluster.
///
///   acceptor: Hello(challenge)      dialer: Hello(challenge, proof)      acceptor: Welcome(proof)
///
/// A proof is an HMAC-SHA-256 of the sender's role, both challenges and both addresses of the connection. So it can neither
/// be replayed nor be reflected, and a process that passes it on is noticed.
///
/// Such a relay is trusted only if it runs as the same user, and so could read the secret. The same holds where one of
/// the two has no secret, like release 0.7.0.
class secret_handshake {
 public:
  /// What the kernel says about the connection.
  struct socket_facts {
    std::string path;  // the address of the dialer, and that of the acceptor
    /// Whether this user has the other end. It is `nullopt` once that is closed.
    std::function<std::optional<bool>()> is_same_user;
  };

  /// `secret` is empty if this node has none.
  secret_handshake(std::string secret, bool is_dialer, std::string challenge);

  /// Completes a Hello or a Welcome of this node.
  void sign(wire::Frame& frame, const std::string& path) const;
  /// For one of the peer. Returns `bad_config` for a stranger, and `unavailable` for a peer that has gone.
  [[nodiscard]] error check(const wire::Frame& frame, const socket_facts& socket);

 private:
  [[nodiscard]] bool uses_proofs() const { return !secret_.empty() && !peer_challenge_.empty(); }
  [[nodiscard]] std::string mac_of(bool is_from_dialer, const std::string& path) const;

  std::string secret_;
  bool is_dialer_;
  std::string challenge_;
  std::string peer_challenge_;
};

}  // namespace troupe::cluster

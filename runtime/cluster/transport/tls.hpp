#pragma once

#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <openssl/ssl.h>

#include <ctime>
#include <memory>
#include <string>

#include "runtime/net/tls_stream.hpp"

namespace troupe::cluster {

/// The certificate, the key and the authorities of a node, as they were read at one moment.
struct tls_credentials {
  std::shared_ptr<SSL_CTX> context = {};  // null if the node does not use TLS
  std::string hash = {};                  // of the certificate and the authorities
  std::int64_t expiry_seconds = 0;        // since 1970
};

/// Returns `bad_config` unless other nodes with the same authorities would accept the certificate for
/// `node_name` now.
[[nodiscard]] result<tls_credentials> load_credentials(const cluster_section& settings,
                                                       const std::string& node_name);

/// TLS 1.3 for one connection, with a certificate on both sides. It only transforms bytes, so a handshake
/// never blocks.
class tls_session {
 public:
  tls_session(const tls_credentials& credentials, bool is_client);

  /// Returns the plain text that these bytes complete, or why the connection is unusable.
  [[nodiscard]] result<std::string> receive(std::string_view bytes);
  /// The text waits until the handshake is complete.
  void send(std::string_view plain);
  /// The bytes that are ready for the socket.
  [[nodiscard]] std::string take_output();

  /// Whether the peer's certificate lists the name, or the host of a name like "host:7000".
  [[nodiscard]] bool certifies(const std::string& name) const;
  /// Whether a certificate that this session was made with has expired by then, on either side.
  [[nodiscard]] bool has_expired(std::time_t now) const;

 private:
  net::tls_stream session_;
  std::string waiting_;
  bool has_failed_ = false;
};

}  // namespace troupe::cluster

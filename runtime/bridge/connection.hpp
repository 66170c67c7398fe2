#pragma once

#include <troupe/bridge.hpp>

#include <caf/io/doorman.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/scribe.hpp>

#include <openssl/types.h>

// The sockets below CAF's BASP broker. They are not those of caf_io, which allocate whatever a header
// announces. Nor are they those of caf_openssl, which checks no name in a certificate and connects without
// a timeout, and whose connections fail on the errors that others left in OpenSSL's queue.
//
// Threads that use these sockets must block SIGPIPE, because OpenSSL writes without MSG_NOSIGNAL.

namespace troupe::bridge {

using multiplexer = caf::io::network::default_multiplexer;

struct connection_settings {
  /// Throws std::invalid_argument.
  explicit connection_settings(const bridge_options& options);

  std::shared_ptr<SSL_CTX> tls;  // null: no TLS
  duration timeout;
  std::size_t message_limit_bytes;
};

void block_sigpipe();

/// Takes over a socket that listens. `settings` must outlive the result.
[[nodiscard]] caf::io::doorman_ptr make_listener(multiplexer& backend, int socket,
                                                 const connection_settings& settings);

/// Takes over a socket that is connecting, and blocks until it is connected and TLS has accepted the
/// certificate of `peer_name`.
[[nodiscard]] result<caf::io::scribe_ptr> finish_connect(multiplexer& backend, int socket,
                                                         const connection_settings& settings,
                                                         const std::string& peer_name,
                                                         time_point deadline);

}  // namespace troupe::bridge

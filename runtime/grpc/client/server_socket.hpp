#pragma once

#include <troupe/support/blocking_grpc.hpp>

#include <netdb.h>
#include <openssl/types.h>
#include <poll.h>

#include <future>
#include <memory>
#include <span>
#include <string>

namespace troupe::grpc_client {

struct server_address {
  bool uses_tls = false;
  std::string authority = {};  // host and port, as the URL has them
  std::string host = {};       // without brackets
  std::string port = {};
};

/// The error does not repeat the URL.
[[nodiscard]] result<server_address> parse_address(std::string_view url);

/// A socket to a server, with or without TLS. Nothing in it blocks. Its thread must block SIGPIPE.
///
///   resolving -> connecting (each address in turn) -> handshake (with TLS) -> open
class server_socket {
 public:
  /// Both arguments outlive it.
  server_socket(const server_address& address, const grpc_target& target);
  server_socket(const server_socket&) = delete;
  server_socket& operator=(const server_socket&) = delete;
  ~server_socket();

  /// Returns whether it is open. Until then it must be called every few milliseconds.
  [[nodiscard]] result<bool> connect(time_point now);
  /// These two return 0 if they would block. `buffer` has room for a whole record of TLS, so none stays hidden from `poll`.
  [[nodiscard]] result<std::size_t> read(std::span<char> buffer);
  [[nodiscard]] result<std::size_t> write(std::string_view bytes);
  [[nodiscard]] pollfd interest(bool has_output) const;

 private:
  enum class phase : std::uint8_t { resolving, connecting, handshake, open };
  using addresses = std::shared_ptr<addrinfo>;

  [[nodiscard]] error take_addresses();
  [[nodiscard]] error try_next_address(time_point now);
  [[nodiscard]] error check_connection(time_point now);
  [[nodiscard]] error start_tls();
  [[nodiscard]] error shake_hands();
  [[nodiscard]] result<std::size_t> tls_progress(int returned) const;

  const server_address& address_;
  const grpc_target& target_;
  phase phase_ = phase::resolving;
  std::future<result<addresses>> lookup_;
  addresses addresses_;
  const addrinfo* next_address_ = nullptr;
  time_point address_deadline_;
  int last_error_ = 0;
  int descriptor_ = -1;
  SSL* tls_ = nullptr;
};

}  // namespace troupe::grpc_client

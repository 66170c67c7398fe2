#pragma once

#include <utility>  // Asio 1.74 needs it and does not include it.

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <memory>
#include <string>

#include "runtime/http/server_state.hpp"

namespace troupe::http {

using tcp_socket =
    boost::asio::basic_stream_socket<boost::asio::ip::tcp, boost::asio::io_context::executor_type>;

/// Moves the bytes of one connection, with or without TLS, and reports to the `server_state`. It makes
/// no decisions; `server_io` documents its functions. Only the event loop uses it.
class client_socket : public std::enable_shared_from_this<client_socket> {
 public:
  struct dependencies {
    connection_id id = 0;
    server_state& state;
    http_metrics& metrics;
    std::shared_ptr<boost::asio::ssl::context> tls;  // null for plain HTTP
  };

  client_socket(tcp_socket socket, dependencies deps)
      : socket_(std::move(socket)), deps_(std::move(deps)) {}

  void receive();
  void send(std::string bytes);
  void end_output();
  void close();

 private:
  void shake_hands();
  void read();
  void write();

  tcp_socket socket_;
  dependencies deps_;
  std::unique_ptr<boost::asio::ssl::stream<tcp_socket&>> tls_stream_;
  std::unique_ptr<char[]> input_;
  std::string output_;         // is being written
  std::string queued_output_;  // waits for that
  bool is_receiving_ = false;
  bool was_input_full_ = false;  // after the last read
  bool is_output_ended_ = false;
};

}  // namespace troupe::http

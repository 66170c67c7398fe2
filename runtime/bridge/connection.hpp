#pragma once

#include <caf/io/basp_broker.hpp>
#include <caf/io/doorman.hpp>
#include <caf/io/scribe.hpp>

#include "runtime/bridge/socket_stream.hpp"
#include "runtime/net/connector.hpp"

namespace troupe::bridge {

class connection_table;

/// A stream as the BASP broker sees it. Once that has it, it is in its table, and belongs to the I/O thread.
class connection final : public caf::io::scribe {
 public:
  connection(multiplexer& loop, int socket, std::shared_ptr<connection_table> table,
             std::optional<net::tls_stream> tls);

  [[nodiscard]] std::uint64_t id() const noexcept { return id_; }
  [[nodiscard]] caf::io::basp_broker& broker() {
    return *static_cast<caf::io::basp_broker*>(parent());
  }
  /// It is empty before the handshake.
  [[nodiscard]] caf::node_id peer() { return broker().instance.tbl().lookup_direct(hdl()); }
  [[nodiscard]] socket_stream& stream() noexcept { return stream_; }

  [[nodiscard]] std::string remote_address() const { return net::endpoint{addr(), port()}.text(); }

  /// For the message that the broker is delivering. CAF makes an empty message of one that it cannot read, so this reads it again.
  [[nodiscard]] error problem_of_message();

  /// A pause begins after the bytes that the broker has asked for.
  void set_paused(bool is_paused);
  [[nodiscard]] bool is_paused() const noexcept { return is_paused_; }

  void configure_read(caf::io::receive_policy::config policy) override;
  bool consume(caf::execution_unit* unit, const void* bytes, std::size_t size) override;
  void graceful_shutdown() override;
  void ack_writes(bool enable) override { stream_.ack_writes(enable); }
  std::vector<char>& wr_buf() override { return stream_.wr_buf(); }
  std::vector<char>& rd_buf() override { return stream_.rd_buf(); }
  void flush() override { stream_.flush_after_handshake(this); }
  void add_to_loop() override { stream_.activate(this); }
  void remove_from_loop() override { stream_.passivate(); }
  [[nodiscard]] std::string addr() const override;
  [[nodiscard]] std::uint16_t port() const override;

 private:
  void detach_from(caf::io::abstract_broker* owner) override;

  socket_stream stream_;
  const std::shared_ptr<connection_table> table_;
  std::uint64_t id_ = 0;  // It is 0 until the broker reads.
  bool is_paused_ = false;
  bool has_left_loop_ = false;  // for a pause
};

/// Takes over a socket that listens.
[[nodiscard]] caf::io::doorman_ptr make_listener(multiplexer& backend, int socket,
                                                 std::shared_ptr<connection_table> table);

/// Takes over the TLS of an open connection, and a duplicate of its socket, which CAF closes when it likes.
[[nodiscard]] result<caf::io::scribe_ptr> make_connection(multiplexer& backend,
                                                          net::connector& opened,
                                                          std::shared_ptr<connection_table> table);

}  // namespace troupe::bridge

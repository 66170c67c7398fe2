#pragma once

#include <caf/io/broker.hpp>

#include <map>
#include <optional>
#include <unordered_map>

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

/// The sockets of the cluster's actor, on CAF's I/O thread, with TLS if the node has a certificate.
class socket_network final : public network {
 public:
  socket_network(caf::io::broker& self, const cluster_hub& hub) : self_(self), hub_(hub) {}
  ~socket_network() override;

  void accepted(caf::io::connection_handle handle, link_table& links);
  void received(caf::io::connection_handle handle, std::string_view bytes, link_table& links);
  void closed(caf::io::connection_handle handle, link_table& links);
  void written(caf::io::connection_handle handle, std::uint64_t bytes);
  /// Ends the links whose certificates have expired. The nodes connect again with their present ones.
  void close_expired(link_table& links);
  /// Writes what `send` has collected.
  void flush();

  [[nodiscard]] connection_id connect(const std::string& address) override;
  void send(connection_id id, std::string_view bytes) override;
  void close(connection_id id) override;
  [[nodiscard]] bool may_use_name(connection_id id, const std::string& name) const override;

 private:
  struct socket {
    // `nullopt` while its address is looked up
    std::optional<caf::io::connection_handle> handle = {};
    std::optional<tls_session> tls = {};
    std::string unsent = {};
    std::uint64_t buffered_bytes = 0;  // that CAF has yet to write
  };

  [[nodiscard]] error connect_to(connection_id id, const endpoint& target);
  void attach(connection_id id, caf::io::connection_handle handle, bool is_client);
  void write(socket& target);

  caf::io::broker& self_;
  const cluster_hub& hub_;
  connection_id last_id_ = 0;  // CAF's handles are file descriptors, which are used again.
  std::map<connection_id, socket> sockets_;
  std::unordered_map<caf::io::connection_handle, connection_id> ids_;
  std::vector<connection_id> unflushed_;
  std::time_t last_expiry_check_ = 0;
};

}  // namespace troupe::cluster

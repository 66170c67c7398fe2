#include "runtime/cluster/socket_network.hpp"

#include <sys/socket.h>

#include "runtime/http/access_policy.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t read_bytes = 36U << 10U;  // one piece and some small frames
constexpr std::size_t min_read_bytes = 2U << 10U;
// The link rejects payload at half of this. Only a peer that sends and never reads gets here.
constexpr std::uint64_t max_buffered_messages = 8;

int descriptor_of(caf::io::connection_handle handle) { return static_cast<int>(handle.id()); }

}  // namespace

// CAF would wait until all is written, and the node could not stop while a peer does not read.
socket_network::~socket_network() {
  for (const auto& handle : self_.connections()) ::shutdown(descriptor_of(handle), SHUT_RDWR);
}

void socket_network::attach(connection_id id, caf::io::connection_handle handle, bool is_client) {
  auto& added = sockets_[id];
  added.handle = handle;
  ids_[handle] = id;
  self_.ack_writes(handle, true);
  self_.configure_read(handle, caf::io::receive_policy::at_most(read_bytes));
  if (const auto desired = hub_.desired.get(); desired->credentials.context)
    added.tls.emplace(desired->credentials, is_client);
  send(id, {});
}

void socket_network::accepted(caf::io::connection_handle handle, link_table& links) {
  attach(++last_id_, handle, false);
  links.accepted(last_id_, endpoint{self_.remote_addr(handle), self_.remote_port(handle)}.text());
}

connection_id socket_network::connect(const std::string& address) {
  const auto id = ++last_id_;
  sockets_[id] = {};
  const auto resolved = [this, id,
                         actor = self_.address()](const result<std::vector<endpoint>>& found) {
    post_to(actor, {[this, id, found](cluster_state& state) {
              if (!sockets_.contains(id)) return;
              const auto problem =
                  found ? connect_to(id, found->at(state.context().random.below(found->size())))
                        : found.error();
              if (!problem) return;
              sockets_.erase(id);
              state.links().closed(id, problem.text);
            }});
  };
  const auto target = parse_endpoint(address);
  if (!target) {
    resolved(target.error());
  } else if (target->is_numeric()) {
    resolved(std::vector{*target});
  } else {
    hub_.dns_threads.run<std::vector<endpoint>>(
        link_table::handshake_intervals * hub_.settings.heartbeat_interval,
        std::bind_front(resolve_in_family, *target, hub_.addresses.is_ipv6()), resolved);
  }
  return id;
}

error socket_network::connect_to(connection_id id, const endpoint& target) {
  if (!hub_.desired.get()->credentials.context && !http::is_loopback_host(target.host)) {
    return {errc::bad_config,
            "it is beyond loopback, and this node has no cluster.certificate_file"};
  }
  const auto descriptor = net::begin_connect(target);
  if (!descriptor) return descriptor.error();
  attach(id, self_.add_scribe(*descriptor), true);
  return {};
}

void socket_network::received(caf::io::connection_handle handle, std::string_view bytes,
                              link_table& links) {
  const auto found = ids_.find(handle);
  if (found == ids_.end()) return;
  const auto id = found->second;
  if (sockets_.at(id).buffered_bytes > max_buffered_messages * hub_.settings.message_limit_bytes) {
    return links.reject(id, {rejection::limit, "it does not read what it asks for"});
  }
  // CAF fills its buffer with zeros before each read, so the buffer follows the traffic.
  self_.configure_read(handle, caf::io::receive_policy::at_most(
                                   std::min(2 * bytes.size() + min_read_bytes, read_bytes)));
  auto& tls = sockets_.at(id).tls;
  if (!tls) return links.received(id, bytes);
  const auto plain = tls->receive(bytes);
  send(id, {});
  if (!plain) return links.reject(id, {rejection::tls, plain.error().text});
  links.received(id, *plain);
}

void socket_network::closed(caf::io::connection_handle handle, link_table& links) {
  const auto found = ids_.extract(handle);
  if (!found) return;
  // CAF closes it only after a write under way has ended.
  ::shutdown(descriptor_of(handle), SHUT_RDWR);
  sockets_.erase(found.mapped());
  links.closed(found.mapped(), "the peer has refused or closed the connection");
}

void socket_network::close_expired(link_table& links) {
  const std::time_t now = std::time(nullptr);
  if (std::exchange(last_expiry_check_, now) == now) return;
  std::vector<connection_id> expired;
  for (const auto& [id, open] : sockets_) {
    if (open.tls && open.tls->has_expired(now)) expired.push_back(id);
  }
  for (const auto id : expired) {
    if (sockets_.contains(id))
      links.reject(id, {rejection::tls, "a certificate of the link has expired"});
  }
}

void socket_network::send(connection_id id, std::string_view bytes) {
  sockets_.at(id).unsent += bytes;
  if (unflushed_.empty() || unflushed_.back() != id) unflushed_.push_back(id);
}

void socket_network::flush() {
  for (const auto id : unflushed_) {
    if (const auto found = sockets_.find(id); found != sockets_.end()) write(found->second);
  }
  unflushed_.clear();
}

// CAF would first wait for the socket to be writable, which takes three more system calls. So it gets only
// what the kernel does not take at once. It also finds the errors.
void socket_network::write(socket& target) {
  auto bytes = std::exchange(target.unsent, {});
  if (target.tls) {
    target.tls->send(bytes);
    bytes = target.tls->take_output();
  }
  if (bytes.empty()) return;
  const auto handle = target.handle.value();
  const auto outcome = target.buffered_bytes > 0 ? 0
                                                 : ::send(descriptor_of(handle), bytes.data(),
                                                          bytes.size(), MSG_NOSIGNAL);
  const auto rest =
      std::string_view(bytes).substr(outcome < 0 ? 0 : static_cast<std::size_t>(outcome));
  if (rest.empty()) return;
  target.buffered_bytes += rest.size();
  self_.write(handle, rest.size(), rest.data());
  self_.flush(handle);
}

void socket_network::written(caf::io::connection_handle handle, std::uint64_t bytes) {
  if (const auto found = ids_.find(handle); found != ids_.end())
    sockets_.at(found->second).buffered_bytes -= bytes;
}

// CAF's own function would wait until all is written, and leaks a socket that was added in the same turn of
// its loop. CAF notices the shutdown, and closes the socket then.
void socket_network::close(connection_id id) {
  auto& ended = sockets_.at(id);
  if (ended.handle) {
    write(ended);
    ids_.erase(*ended.handle);
    ::shutdown(descriptor_of(*ended.handle), SHUT_RDWR);
  }
  sockets_.erase(id);
}

bool socket_network::may_use_name(connection_id id, const std::string& name) const {
  const auto& tls = sockets_.at(id).tls;
  return !tls || tls->certifies(name);
}

}  // namespace troupe::cluster

#include "runtime/cluster/transport/socket_network.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <caf/io/network/native_socket.hpp>

#include "runtime/http/access_policy.hpp"

namespace troupe::cluster {
namespace {

// The actor accepts, so connections come no faster than it handles them.
constexpr std::uint32_t one_connection = EPOLLIN | EPOLLONESHOT;

std::string peer_address_of(int descriptor) {
  const auto host = caf::io::network::remote_addr_of_fd(descriptor);
  const auto port = caf::io::network::remote_port_of_fd(descriptor);
  return host && port ? endpoint{*host, *port}.text() : "a peer that has gone";
}

}  // namespace

class socket_network::acceptor final : public link_thread::watcher {
 public:
  acceptor(socket_network& owner, int descriptor)
      : owner_(&owner), home_(owner.home()), descriptor_(descriptor) {}
  ~acceptor() override { ::close(descriptor_); }

  void handle(std::uint32_t /*events*/, std::span<char> /*buffer*/) override {
    home_->post([owner = owner_](link_set&) { owner->accept(); });
  }
  void release() override {}

 private:
  socket_network* const owner_;
  const std::shared_ptr<link_home> home_;
  const int descriptor_;
};

socket_network::socket_network(caf::actor_system& system, caf::actor_addr actor,
                               std::shared_ptr<const cluster_hub> hub, int listener)
    : link_set(std::move(actor), std::move(hub)), system_(system), listener_(listener) {
  if (listener < 0) return;
  const auto added = std::make_shared<acceptor>(*this, listener);
  start_threads();
  if (!thread_for(0).add(listener, one_connection, added))
    throw std::system_error(errno, std::generic_category(), "the links cannot listen");
}

// Later, the process may be out of descriptors.
void socket_network::start_threads() {
  const std::size_t count = std::clamp<std::size_t>(system_.scheduler().num_workers() / 4, 1, 8);
  while (threads_.size() < count)
    threads_.push_back(std::make_unique<link_thread>(system_, hub_.settings().busy_poll));
}

link_thread& socket_network::thread_for(connection_id id) {
  if (threads_.empty()) start_threads();
  return *threads_[id % threads_.size()];
}

error socket_network::attach_socket(connection_id id, int descriptor, bool is_client) {
  constexpr int on = 1;
  ::setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  std::optional<tls_session> tls;
  if (const auto desired = hub_.desired(); desired->credentials.context)
    tls.emplace(desired->credentials, is_client);
  return static_cast<socket_link&>(*find(id)).attach(descriptor, thread_for(id), std::move(tls));
}

void socket_network::accept() {
  const int descriptor = ::accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  awaits_descriptors_ =
      descriptor < 0 && (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM);
  if (!awaits_descriptors_) thread_for(0).change(listener_, one_connection);
  if (descriptor < 0) return;
  const connection_id id = ++last_id_;
  add(std::make_shared<socket_link>(id, false, home()));
  state().links().accepted(id, peer_address_of(descriptor));
  if (const error problem = attach_socket(id, descriptor, false))
    end(id, {std::nullopt, problem.text});
}

connection_id socket_network::connect(const std::string& address) {
  const connection_id id = ++last_id_;
  add(std::make_shared<socket_link>(id, true, home()));
  const auto resolved = [this, id,
                         actor = home()->actor](const result<std::vector<endpoint>>& found) {
    post_to(actor, {[this, id, found](cluster_state& cluster) {
              if (!find(id)) return;
              const error problem =
                  found ? connect_to(id, found->at(cluster.context().random.below(found->size())))
                        : found.error();
              if (problem) end(id, {std::nullopt, problem.text});
            }});
  };
  const auto target = parse_endpoint(address);
  if (!target) {
    resolved(target.error());
  } else if (target->is_numeric()) {
    resolved(std::vector{*target});
  } else {
    hub_.threads().dns.run<std::vector<endpoint>>(
        link_table::handshake_intervals * hub_.settings().heartbeat_interval,
        std::bind_front(resolve_in_family, *target, hub_.setup().addresses.is_ipv6()), resolved);
  }
  return id;
}

error socket_network::connect_to(connection_id id, const endpoint& target) {
  if (!hub_.desired()->credentials.context && !http::is_loopback_host(target.host)) {
    return {errc::bad_config,
            "it is beyond loopback, and this node has no cluster.certificate_file"};
  }
  const result<int> descriptor = net::begin_connect(target);
  return descriptor ? attach_socket(id, *descriptor, true) : descriptor.error();
}

void socket_network::tick() {
  if (awaits_descriptors_) accept();
  const std::time_t now = std::time(nullptr);
  if (std::exchange(last_expiry_check_, now) == now) return;
  std::vector<connection_id> expired;
  for (const auto& [id, open] : all()) {
    if (static_cast<const socket_link&>(*open).has_expired(now)) expired.push_back(id);
  }
  for (const connection_id id : expired)
    end(id, {rejection::tls, "a certificate of the link has expired"});
}

}  // namespace troupe::cluster

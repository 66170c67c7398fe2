#include "runtime/bridge/basp_system.hpp"

#include <troupe/module/external_request.hpp>
#include <troupe/support/awaited_value.hpp>
#include <troupe/support/text.hpp>

#include <caf/io/middleman.hpp>

#include <sys/socket.h>

#include <future>
#include <stdexcept>

#include "runtime/http/http_rules.hpp"

namespace troupe::bridge {
namespace {

// Short enough for plain nodes that have a `middleman.connection-timeout` of a second.
constexpr caf::timespan heartbeat_interval = std::chrono::milliseconds(200);

class posting_address final : public caf::monitorable_actor {
 public:
  posting_address(caf::actor_config& config, std::shared_ptr<basp_system> owner,
                  basp_system::receiver receive)
      : caf::monitorable_actor(config), owner_(std::move(owner)), receive_(std::move(receive)) {}

  // A message from a connection is taken at once, so that its receiver can pause that.
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* /*context*/) override {
    if (owner_->is_io_thread()) {
      connection_table::frame& frame = owner_->connections().current_frame();
      if (frame.source != nullptr && !std::exchange(frame.is_delivered, true))
        return receive_from(*frame.source, *message);
    }
    const std::shared_ptr<caf::mailbox_element> kept = std::move(message);
    if (owner_->post([this, alive = caf::strong_actor_ptr(ctrl()), kept] { receive_(*kept); }))
      return;
    detail::waiting_sender{kept->sender, kept->mid}.respond(
        caf::make_message(make_error(errc::stopping, "the node is stopping")));
  }

 private:
  void receive_from(connection& source, caf::mailbox_element& message) const {
    error problem = message.content().empty() ? source.problem_of_message() : error();
    if (!problem) return receive_(message);
    if (message.mid.is_response())
      return receive_(*caf::make_mailbox_element(nullptr, message.mid, {}, make_error(problem)));
    detail::waiting_sender{message.sender, message.mid}.respond(
        caf::make_message(make_error(problem)));
    problem.text += "; it came from " + source.remote_address();
    if (message.mid.is_async()) owner_->connections().settings().count_loss(problem);
  }

  const std::shared_ptr<basp_system> owner_;
  const basp_system::receiver receive_;
};

result<caf::actor> published_actor_in(const caf::type_erased_tuple* response) {
  if (response == nullptr ||
      !response->match_elements<caf::node_id, caf::strong_actor_ptr, std::set<std::string>>()) {
    return error{errc::unavailable,
                 "the handshake has failed: both nodes need CAF 0.17, a common entry in "
                 "middleman.app-identifiers, and TLS with the same CA or no TLS"};
  }
  const auto& found = response->get_as<caf::strong_actor_ptr>(1);
  if (!found) return error{errc::unavailable, "no actor is published at this port"};
  return caf::actor_cast<caf::actor>(found);
}

}  // namespace

void load_basp(caf::actor_system_config& config) {
  config.load<caf::io::middleman>()
      .set("middleman.heartbeat-interval", heartbeat_interval)
      .set("middleman.attach-utility-actors", false)  // They block while they connect.
      .set("middleman.workers", 0);                   // The I/O thread reads each message itself.
}

basp_system::basp_system(caf::actor_system& system, connection_settings settings)
    : system_(system),
      backend_(static_cast<multiplexer&>(system.middleman().backend())),
      broker_(*caf::actor_cast<caf::io::basp_broker*>(
          system.middleman().named_broker<caf::io::basp_broker>(caf::atom("BASP")))),
      connections_(std::make_shared<connection_table>(std::move(settings))) {
  backend_.post([] { net::block_sigpipe(); });
}

bool basp_system::post(function posted) {
  const std::lock_guard hold(lock_);
  if (!is_open_) return false;
  posted_.push_back(std::move(posted));
  if (posted_.size() == 1) backend_.post([self = shared_from_this()] { self->run_posted(); });
  return true;
}

void basp_system::run_posted() {
  std::vector<function> due;
  {
    const std::lock_guard hold(lock_);
    due.swap(posted_);
  }
  for (function& next : due) std::exchange(next, {})();
}

void basp_system::post_after(duration delay, function posted) {
  system_.clock().schedule_message(
      system_.clock().now() + delay,
      make_address([posted = std::move(posted)](caf::mailbox_element& /*empty*/) { posted(); }),
      caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, caf::message()));
}

bool basp_system::is_open() const {
  const std::lock_guard hold(lock_);
  return is_open_;
}

void basp_system::run_behind_broker(const function& next) {
  const auto done = std::make_shared<std::promise<void>>();
  const auto run = [this, &next, done](caf::type_erased_tuple* /*response*/) {
    backend_.post([&next, done] {
      next();
      done->set_value();
    });
  };
  send_request(system_, broker(), run, caf::get_atom::value, system_.node());
  done->get_future().wait();
}

void basp_system::close(const function& last) {
  std::set<std::uint16_t> ports;
  {
    const std::lock_guard hold(lock_);
    is_open_ = false;
    ports.swap(ports_);
  }
  run_behind_broker([&] {
    run_posted();
    last();
  });
  for (const std::uint16_t port : ports) caf::anon_send(broker(), caf::close_atom::value, port);
  if (connections_->settings().probes_peers) await_end_of_peers();
  run_behind_broker([this] { connections_->close_all(); });
}

// A socket that is closed drops what it has not sent as soon as anything arrives. A peer closes its own when it has read all.
void basp_system::await_end_of_peers() {
  using namespace std::chrono_literals;
  constexpr duration max_standstill = 3s;
  const time_point last = system_.clock().now() + 25s;
  for (time_point end = system_.clock().now() + max_standstill; system_.clock().now() < end;) {
    bool has_progress = false;
    run_behind_broker([&] { has_progress = connections_->end_writing(); });
    if (has_progress) end = std::min(last, system_.clock().now() + max_standstill);
    if (connections_->await_none(std::min(end, system_.clock().now() + 100ms))) return;
  }
}

// CAF shows the broker only in the bytes of a group. After a lost connection its own object would keep the dead handle.
result<caf::actor> basp_system::broker_of(const caf::group& target) const {
  caf::scoped_execution_unit unit(&system_);
  unit.proxy_registry_ptr(&broker_.proxies());
  broker_.set_last_hop(nullptr);
  std::vector<char> bytes;
  std::string module;
  std::string name;
  caf::actor found;
  if (caf::binary_serializer(&unit, bytes)(target) ||
      caf::binary_deserializer(&unit, bytes)(module, name, found) || module != "local" || !found)
    return error{errc::bad_input, "that is no group of CAF's modules `local` and `remote`"};
  return found;
}

bool basp_system::send(caf::abstract_actor& receiver, const caf::strong_actor_ptr& sender,
                       caf::message_id id, const caf::message& content,
                       const std::vector<caf::strong_actor_ptr>& stages) const {
  const caf::node_id node = receiver.node();
  if (node == system_.node()) {
    receiver.enqueue(caf::make_mailbox_element(sender, id, stages, content), nullptr);
    return true;
  }
  if (receiver.getf(caf::abstract_actor::is_terminated_flag)) return false;
  if (sender && sender->node() == system_.node()) system_.registry().put(sender->id(), sender);
  return broker_.instance.dispatch(&backend_, sender, stages, node, receiver.id(), 0, id, content);
}

caf::strong_actor_ptr basp_system::make_address(receiver receive) {
  caf::actor_config config;
  return caf::make_actor<posting_address, caf::strong_actor_ptr>(
      system_.next_actor_id(), system_.node(), &system_, config, shared_from_this(),
      std::move(receive));
}

void basp_system::end_address(const caf::strong_actor_ptr& address, caf::error reason) {
  static_cast<posting_address*>(address->get())->cleanup(std::move(reason), nullptr);
}

bool basp_system::allows(const std::string& host) const {
  return !host.empty() && (connections_->settings().tls ||
                           http::kind_of_address(host) == http::address_kind::loopback);
}

std::uint16_t basp_system::publish(const caf::strong_actor_ptr& target,
                                   std::set<std::string> signatures, const net::endpoint& address) {
  const auto socket = network::new_tcp_acceptor_impl(address.port, address.host.c_str(), true);
  if (!socket) {
    throw std::runtime_error(concat({"the bridge cannot listen on ", address.text(),
                                     ": use a free port and an address of this host"}));
  }
  caf::io::doorman_ptr door = make_listener(backend_, *socket, connections_);
  const std::uint16_t port = door->port();
  const std::lock_guard hold(lock_);
  ports_.insert(port);
  caf::anon_send(broker(), caf::publish_atom::value, std::move(door), port, target,
                 std::move(signatures));
  return port;
}

bool basp_system::unpublish(std::uint16_t port) {
  {
    const std::lock_guard hold(lock_);
    if (ports_.erase(port) == 0) return false;
  }
  caf::anon_send(broker(), caf::close_atom::value, port);
  run_behind_broker([] {});
  return true;
}

result<caf::actor> basp_system::connect(const bridge_address& address,
                                        const std::stop_token& stop) {
  net::block_sigpipe();
  const auto hosts = net::resolve({address.host, address.port});
  if (!hosts) return hosts.error();
  for (auto host = hosts->begin();;) {
    result<caf::actor> found = connect_to(*host, address, stop);
    if (found || ++host == hosts->end()) return found;
  }
}

result<caf::actor> basp_system::connect_to(const net::endpoint& host, const bridge_address& address,
                                           const std::stop_token& stop) {
  const time_point deadline = std::chrono::steady_clock::now() + connections_->settings().timeout;
  net::connector::context_source context;
  if (connections_->settings().tls) context = [this] { return connections_->settings().tls; };
  net::connector attempt(
      host, context, address.certificate_name.empty() ? address.host : address.certificate_name);
  const int socket = attempt.descriptor();
  const std::stop_callback on_stop(stop, [socket] { ::shutdown(socket, SHUT_RDWR); });
  if (auto problem = attempt.wait_until_open(deadline)) return problem;
  auto opened = make_connection(backend_, attempt, connections_);
  if (!opened) return opened.error();
  result<caf::actor> found = shake_hands(*std::move(opened), address.port, deadline);
  if (!found) ::shutdown(socket, SHUT_RDWR);
  return found;
}

result<caf::actor> basp_system::shake_hands(caf::io::scribe_ptr opened, std::uint16_t port,
                                            time_point deadline) {
  const auto response = std::make_shared<awaited_value<result<caf::actor>>>();
  send_request(
      system_, broker(),
      [response](caf::type_erased_tuple* content) { response->set(published_actor_in(content)); },
      caf::connect_atom::value, std::move(opened), port);
  if (auto found = response->take_until(deadline)) return *std::move(found);
  return error{errc::unavailable, "no handshake in time"};
}

}  // namespace troupe::bridge

// The module "caf", and the functions of runtime/include/troupe/caf_node.hpp.

#include <troupe/caf_node.hpp>

#include "runtime/bridge/caf_client.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/service/supervised_group.hpp"
#include "runtime/shared/confinement.hpp"

namespace troupe {
namespace {

using shared_parts = std::shared_ptr<bridge::node_parts>;

bool runs(const shared_parts& parts) { return parts && parts->basp->is_open(); }

class caf_node_module final : public node_module, public caf_node {
 public:
  explicit caf_node_module(const module_context& node)
      : caf_node_module(node, is_confined(node.parts) || detail::order_of_this_process()
                                  ? nullptr
                                  : std::make_shared<bridge::node_parts>(node)) {}

  void add_services(troupe::group& services) override {
    if (!running_) return;
    const detail::service_environment& environment = services.implementation()->environment();
    running_->handles->set_services(environment.names, environment.host.get());
    running_->start(node_);
  }
  [[nodiscard]] std::vector<component_health> health_report() const override {
    return running_ ? running_->health_report() : std::vector<component_health>();
  }
  // The other half of the time is for the modules that stop after this one.
  void prepare_stop(time_point until) override {
    if (running_) running_->waiting.drain(until - (until - node_.now()) / 2);
  }
  // The requests that a node finishes while it stops may still call CAF actors.
  void release() override {
    if (running_) running_->close();
  }

 private:
  caf_node_module(const module_context& node, const shared_parts& parts)
      : caf_node(parts), node_(node), running_(parts) {}

  const module_context node_;
  const shared_parts running_;  // null in a node under test, and in a worker process
};

}  // namespace

module_definition caf_module(std::function<void(caf::actor_system_config&)> configure) {
  using namespace keys;
  auto module = define_module<caf_node_module>("caf").built_in().uses("cluster").settings(
      {text("caf.address", &caf_settings::address,
            "IP address of the ports that the program publishes; beyond loopback it needs TLS"),
       text("caf.connect", &caf_settings::connect,
            "host:port of each CAF actor to which the node stays connected, by its name"),
       text("caf.certificate_names", &caf_settings::certificate_names,
            "for those of caf.connect whose certificate lacks their host: the name that it has"),
       text("caf.certificate_file", &caf_settings::certificate_file,
            "certificate of this node, in PEM format; it turns on TLS"),
       text("caf.key_file", &caf_settings::key_file, "its private key"),
       text("caf.ca_file", &caf_settings::ca_file, "the CA whose certificates are accepted"),
       time("caf.timeout", &caf_settings::timeout, 100 * ms, hour,
            "time to connect, and after which a node that does not respond loses its connection"),
       time("caf.deadline", &caf_settings::deadline, ms, 24 * hour,
            "deadline of each request of a CAF actor"),
       size("caf.message_limit", &caf_settings::message_limit, kib, gib,
            "a node that sends a larger message loses its connection")});
  module.declaration().extend_system = [configure = std::move(configure)](
                                           const options& /*settings*/,
                                           caf::actor_system_config& config) {
    bridge::load_basp(config);
    if (configure) configure(config);
  };
  return module;
}

caf::strong_actor_ptr caf_node::address_of_target(detail::caf_target target) const {
  return parts_ ? parts_->handles->handle_of(std::move(target)) : nullptr;
}

caf::strong_actor_ptr caf_node::address_of_peer(const std::string& name) const {
  return runs(parts_) ? parts_->forwarding_address(name) : nullptr;
}

std::uint16_t caf_node::publish_address(const caf::strong_actor_ptr& target,
                                        signatures_of signatures, std::uint16_t port) const {
  if (!runs(parts_)) return port;
  if (!target || target->node() != parts_->basp->system().node())
    throw std::invalid_argument("only an actor of this node can be published, and no null handle");
  return parts_->basp->publish(target, signatures(parts_->basp->system()),
                               {parts_->settings.address, port});
}

std::uint16_t caf_node::publish_groups(std::uint16_t port) const {
  if (!runs(parts_)) return port;
  caf::actor_system& system = parts_->basp->system();
  const auto find_group = [&system](caf::mailbox_element& request) {
    const caf::type_erased_tuple& content = request.content();
    detail::waiting_sender{request.sender, request.mid}.respond(
        content.match_elements<caf::get_atom, std::string>()
            ? caf::make_message(system.groups().get_local(content.get_as<std::string>(1)))
            : caf::make_message(caf::make_error(caf::sec::unexpected_message)));
  };
  return parts_->basp->publish(parts_->basp->make_address(find_group), {},
                               {parts_->settings.address, port});
}

void caf_node::unpublish(std::uint16_t port) const {
  if (!runs(parts_)) return;
  if (const error problem = parts_->host->check_blocking()) throw std::logic_error(problem.text);
  if (!parts_->basp->unpublish(port))
    throw std::invalid_argument("nothing is published at the port " + std::to_string(port));
}

caf_node::client caf_node::client_of_peer(const std::string& name,
                                          const detail::caf_sender& types) const {
  if (!runs(parts_)) return detail::missing_service();
  return std::make_shared<bridge::caf_client>(parts_, parts_->peer(name), types);
}

caf_node::client caf_node::client_of_actor(const caf::actor& handle,
                                           const detail::caf_sender& types) const {
  if (!runs(parts_) || !handle) return detail::missing_service();
  if (&handle.home_system() != &parts_->basp->system())
    throw std::invalid_argument("the CAF handle belongs to another actor system than this node's");
  return std::make_shared<bridge::caf_client>(
      parts_,
      bridge::destination{.name = to_string(handle), .losses = parts_->losses, .actor = handle},
      types);
}

caf_node::client caf_node::client_of_group(const group_name& name,
                                           const detail::caf_sender& types) const {
  if (!runs(parts_)) return detail::missing_service();
  return std::make_shared<bridge::caf_client>(parts_, parts_->group(name), types);
}

void caf_node::set_membership(const group_name& name, const caf::strong_actor_ptr& member,
                              bool joins) const {
  if (!runs(parts_)) return;
  if (!member) throw std::invalid_argument("a null handle cannot be a member of a group");
  parts_->set_membership(name, caf::actor_cast<caf::actor>(member), joins);
}

}  // namespace troupe

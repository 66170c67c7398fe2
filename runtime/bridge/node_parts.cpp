#include "runtime/bridge/node_parts.hpp"

#include <troupe/support/text.hpp>

#include "runtime/node/node_context.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/service/service_module.hpp"

namespace troupe::bridge {
namespace {

using namespace std::chrono_literals;

constexpr duration first_pause = 50ms;
constexpr duration removal_check_period = 200ms;

connection_settings connections_for(const caf_settings& settings, logger log,
                                    std::shared_ptr<detail::lost_messages> losses) try {
  connection_settings out({.certificate_file = settings.certificate_file,
                           .key_file = settings.key_file,
                           .ca_file = settings.ca_file,
                           .timeout = settings.timeout,
                           .message_limit_bytes = settings.message_limit},
                          "caf.");
  out.probes_peers = true;
  out.log = std::move(log);
  out.count_loss = [losses = std::move(losses)](const error& reason) { losses->count(reason); };
  return out;
} catch (const std::invalid_argument& problem) {
  throw std::runtime_error(problem.what());
}

void require_tls_for(const basp_system& basp, std::string_view key, const std::string& host) {
  if (basp.allows(host)) return;
  throw std::runtime_error(
      concat({key, ": '", host,
              "' needs TLS: set caf.certificate_file, caf.key_file and caf.ca_file, or use "
              "127.0.0.1 or ::1"}));
}

void send_membership(const basp_system& basp, const result<caf::actor>& broker,
                     const caf::actor& member, bool joins) {
  if (!broker || !member) return;
  basp.send(*caf::actor_cast<caf::abstract_actor*>(*broker), nullptr, caf::make_message_id(),
            caf::make_message(joins ? caf::atom("join") : caf::atom("leave"), member));
}

}  // namespace

node_parts::node_parts(const module_context& node)
    : settings(node.settings<caf_settings>()),
      log(node.parts.log),
      host(detail::make_threaded_host(*node.runtime)),
      losses(std::make_shared<detail::lost_messages>(host, "caf", log)),
      basp(std::make_shared<basp_system>(node.actors.system(),
                                         connections_for(settings, log, losses))) {
  require_tls_for(*basp, "caf.address", settings.address);
  for (const auto& [name, address] : settings.connect) add_peer(name, address);
  for (const auto& [name, listed] : settings.certificate_names) {
    if (!peers_.contains(name))
      throw std::runtime_error(concat({"caf.certificate_names: caf.connect has no '", name, "'"}));
  }
}

void node_parts::add_peer(const std::string& name, const std::string& address) {
  const std::string key = "caf.connect." + name;
  const result<net::endpoint> parsed = net::parse_endpoint(address);
  if (!parsed) throw std::runtime_error(concat({key, ": ", parsed.error().text}));
  if (parsed->port == 0) throw std::runtime_error(key + ": name the port of the published actor");
  require_tls_for(*basp, key, parsed->host);
  bridge_address target{parsed->host, parsed->port};
  if (settings.certificate_names.contains(name))
    target.certificate_name = settings.certificate_names.at(name);
  named_link& entry = peers_[name];
  entry.losses = std::make_shared<detail::lost_messages>(host, "caf/" + name, log);
  entry.link.emplace(*basp, target, rules_for(entry, name));
}

remote_link::rules node_parts::rules_for(named_link& entry, const std::string& name) {
  const auto on_change = [this, &entry, name](const result<caf::actor>& found) {
    entry.is_up = static_cast<bool>(found);
    std::string problem = found ? std::string() : found.error().text;
    if (found) {
      log.info("caf_connected", {{"name", name}});
    } else if (problem != entry.logged_problem) {
      log.warn("caf_disconnected", {{"name", name}, {"reason", problem}});
    }
    entry.logged_problem = std::move(problem);
    for (const caf::actor_addr& member : entry.members)
      send_membership(*basp, found, caf::actor_cast<caf::actor>(member), true);
  };
  return {.is_eager = true, .pause = first_pause, .on_change = on_change};
}

void node_parts::start(const module_context& node) {
  basp->post(detail::mark_thread_as_shared);
  metric_registry& metrics = *node.parts.node_metrics;
  metrics.observable_gauge("troupe_caf_connections", "Open connections to and from CAF nodes",
                           [this] { return static_cast<double>(basp->connections().size()); });
  metrics.observable_gauge("troupe_caf_paused_connections",
                           "Connections of CAF nodes that are not read, because a mailbox is full",
                           [this] { return static_cast<double>(basp->connections().paused()); });
  metrics.observable_gauge("troupe_caf_waiting_messages",
                           "Messages of CAF actors that wait for room in a mailbox",
                           [this] { return static_cast<double>(waiting.size()); });
  for (auto& named : peers_) {
    named_link& entry = named.second;
    metrics.observable_gauge("troupe_caf_peer_up",
                             "Whether the node is connected to an actor of caf.connect",
                             [&entry] { return entry.is_up ? 1.0 : 0.0; }, {{"peer", named.first}});
    basp->post([&entry] { entry.link->search(); });
  }
  repeat(settings.timeout / connection_table::probes_in_timeout,
         [this] { basp->connections().probe(); });
  repeat(removal_check_period,
         [this, node] { handles->end_removed([&node] { return node.cluster(); }); });
}

void node_parts::repeat(duration period, std::function<void()> task) {
  basp->post_after(period, [this, period, task = std::move(task)] {
    task();
    repeat(period, task);
  });
}

void node_parts::close() {
  basp->close([this] {
    handles->close();
    calls.close();
    watches.close();
    const std::lock_guard hold(lock_);
    for (auto* links : {&peers_, &groups_}) {
      for (auto& [name, entry] : *links) {
        entry.link->close();
        entry.forwarder = nullptr;
        entry.members.clear();
        entry.is_up = false;
      }
    }
  });
  for (auto& [name, entry] : peers_) entry.link->join();
}

node_parts::named_link& node_parts::find_peer(const std::string& name) {
  const auto found = peers_.find(name);
  if (found != peers_.end()) return found->second;
  throw std::invalid_argument(
      concat({"there is no CAF actor '", name, "': set caf.connect.", name, " to its host:port"}));
}

destination node_parts::peer(const std::string& name) {
  named_link& entry = find_peer(name);
  return {name, entry.losses, &*entry.link};
}

caf::strong_actor_ptr node_parts::forwarding_address(const std::string& name) {
  named_link& entry = find_peer(name);
  const auto forward = [&entry, peer = peer(name).description()](caf::mailbox_element& element) {
    entry.link->use([&entry, peer, sender = element.sender, id = element.mid,
                     stages = element.stages,
                     content = element.move_content_to_message()](const result<caf::actor>& found) {
      if (found)
        return (*found)->enqueue(caf::make_mailbox_element(sender, id, stages, content), nullptr);
      const error reason = error_of_peer(peer, found.error());
      if (!id.is_request()) return entry.losses->count(reason);
      detail::waiting_sender{sender, id}.respond(caf::make_message(to_caf_error(reason)));
    });
  };
  const std::lock_guard hold(lock_);
  if (!entry.forwarder && basp->is_open()) entry.forwarder = basp->make_address(forward);
  return entry.forwarder;
}

node_parts::named_link& node_parts::find_group(const std::string& name) {
  const std::lock_guard hold(lock_);
  if (const auto known = groups_.find(name); known != groups_.end()) return known->second;
  if (groups_.size() == max_groups)
    throw std::length_error("a node uses at most 10,000 groups by their names");
  std::function<void(remote_link::user)> search = [this, name](const remote_link::user& done) {
    done(basp->broker_of(basp->system().groups().get_local(name)));
  };
  if (const std::size_t split = name.rfind('@'); split != std::string::npos) {
    search =
        std::bind_front(&node_parts::ask_for_group, this,
                        std::ref(*find_peer(name.substr(split + 1)).link), name.substr(0, split));
  }
  named_link& entry = groups_[name];
  entry.losses = losses;
  entry.link.emplace(*basp, std::move(search), rules_for(entry, name));
  basp->post([&entry] { entry.link->search(); });
  return entry;
}

void node_parts::ask_for_group(remote_link& peer, const std::string& name,
                               const remote_link::user& done) {
  const auto read = [this, done](const result<caf::message>& response) {
    if (response && response->match_elements<caf::group>())
      return done(basp->broker_of(response->get_as<caf::group>(0)));
    const bool is_other_actor = response || response.error().code == errc::bad_input;
    done(error{errc::unavailable,
               is_other_actor ? "its peer is no port of publish_local_groups: correct caf.connect"
                              : response.error().text});
  };
  const std::uint64_t key = calls.open("its peer", host->now() + settings.timeout, read);
  peer.use([this, key, name](const result<caf::actor>& found) {
    calls.send(key, found, caf::make_message(caf::get_atom::value, name));
  });
}

destination node_parts::group(const caf_node::group_name& name) {
  if (const auto* const handle = std::get_if<caf::group>(&name))
    return {.name = to_string(*handle), .losses = losses, .group = *handle, .is_group = true};
  const auto& text = std::get<std::string>(name);
  return {.name = "'" + text + "'",
          .losses = losses,
          .link = &*find_group(text).link,
          .is_group = true};
}

void node_parts::set_membership(const caf_node::group_name& name, const caf::actor& member,
                                bool joins) {
  const auto* const text = std::get_if<std::string>(&name);
  named_link* const entry = text == nullptr ? nullptr : &find_group(*text);
  basp->post([this, entry, target = group(name), member, joins] {
    if (entry != nullptr && !joins) entry->members.erase(member.address());
    if (entry != nullptr && joins && entry->members.insert(member.address()).second) {
      member->attach_functor([basp = basp, entry, address = member.address()] {
        basp->post([entry, address] { entry->members.erase(address); });
      });
    }
    use(target, [this, member, joins](const auto& broker) {
      send_membership(*basp, broker, member, joins);
    });
  });
}

void node_parts::use(const destination& target, remote_link::user function) const {
  if (target.link != nullptr) return target.link->use(std::move(function));
  function(target.is_group ? basp->broker_of(target.group) : target.actor);
}

std::vector<component_health> node_parts::health_report() const {
  std::vector<component_health> out;
  const std::lock_guard hold(lock_);
  for (const auto& [name, entry] : peers_) {
    error problem = entry.link->problem();
    if (!problem && !entry.is_up) problem = {errc::unavailable, "the node is connecting"};
    out.push_back({"caf/" + name, problem ? health::degraded : health::healthy,
                   problem ? concat({settings.connect.at(name), ": ", problem.text}) : ""});
  }
  for (const auto& [name, entry] : groups_) {
    if (const error problem = entry.link->problem())
      out.push_back({"caf/" + name, health::degraded, problem.text});
  }
  return out;
}

}  // namespace troupe::bridge

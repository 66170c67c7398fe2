// The functions of runtime/include/troupe/bridge.hpp.

#include <troupe/bridge.hpp>
#include <troupe/support/text.hpp>

#include <caf/detail/pretty_type_name.hpp>

#include <list>
#include <stdexcept>

#include "runtime/bridge/outgoing_calls.hpp"
#include "runtime/bridge/publication.hpp"
#include "runtime/bridge/remote_link.hpp"

namespace troupe {
namespace {

void require(bool condition, const char* rule) {
  if (!condition) throw std::invalid_argument(rule);
}

void require_allowed(const bridge::basp_system& basp, const bridge_address& address) {
  require(!address.host.empty(), "bridge_address::host is empty");
  if (basp.allows(address.host)) return;
  throw std::invalid_argument(
      concat({"the bridge needs TLS for '", address.host,
              "': set certificate_file, key_file and ca_file, or use 127.0.0.1 or ::1"}));
}

caf::actor_system_config& configured(caf::actor_system_config& config,
                                     const bridge_options& options) {
  register_troupe(config);
  bridge::load_basp(config);
  config.set("scheduler.policy", caf::atom("sharing")).set("scheduler.max-threads", 1);
  if (options.configure) options.configure(config);
  return config;
}

}  // namespace

void detail::require_caf_type(const caf::actor_system& system, std::uint16_t number,
                              const std::type_info& type) {
  if (system.types().portable_name(number, &type) != system.types().default_type_name()) return;
  throw std::invalid_argument(
      concat({"CAF cannot send the type ", caf::detail::pretty_type_name(type),
              ": call add_message_type for it in bridge_options::configure, or in the argument of "
              "caf_module"}));
}

error detail::other_caf_types() {
  return {errc::bad_input,
          "the message has other types than the service: use the same types on both nodes, "
          "and register them under the same names"};
}

/// Posted functions refer to the other members, so these stay until `system` has ended.
struct caf_bridge::parts {
  parts(const bridge_options& options, bridge::connection_settings settings)
      : system(std::in_place, configured(config, options)),
        basp(std::make_shared<bridge::basp_system>(*system, std::move(settings))),
        reconnect_pause(options.reconnect_pause) {
    system->await_actors_before_shutdown(false);
  }

  caf::actor_system_config config;
  std::optional<caf::actor_system> system;
  std::shared_ptr<bridge::basp_system> basp;
  duration reconnect_pause;
  bridge::outgoing_calls calls{*basp};
  bridge::inbox waiting{*basp, calls};
  std::mutex lock;  // for the two lists
  std::vector<std::shared_ptr<bridge::publication>> publications;
  std::list<bridge::remote_link> links;
};

caf_bridge::caf_bridge(const bridge_options& options) {
  using namespace std::chrono_literals;
  require(options.timeout >= 1ms && options.timeout <= 1h,
          "bridge_options::timeout must be between 1 ms and 1 h");
  require(options.reconnect_pause >= 0ms && options.reconnect_pause <= 1h,
          "bridge_options::reconnect_pause must be between 0 and 1 h");
  require(options.message_limit_bytes >= 1024,
          "bridge_options::message_limit_bytes must be at least 1024");
  parts_ =
      std::make_unique<parts>(options, bridge::connection_settings(options, "bridge_options::"));
}

// NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
caf_bridge::~caf_bridge() {
  parts_->waiting.drain(std::chrono::steady_clock::now() +
                        parts_->basp->connections().settings().timeout);
  parts_->basp->close([this] {
    for (const auto& published : parts_->publications) published->close();
    parts_->calls.close();
    for (auto& link : parts_->links) link.close();
  });
  for (auto& link : parts_->links) link.join();
  parts_->system.reset();
}

const caf::actor_system& caf_bridge::system() const { return parts_->basp->system(); }

std::uint16_t caf_bridge::publish_target(detail::caf_target target,
                                         std::set<std::string> signatures,
                                         const bridge_address& address, duration deadline) {
  require_allowed(*parts_->basp, address);
  require(deadline > duration{0}, "the deadline of a published service must be positive");
  require(address.certificate_name.empty(),
          "publish cannot check certificate_name: it accepts every certificate of the CA");
  const std::lock_guard hold(parts_->lock);
  const auto published = bridge::publication::make(parts_->basp, parts_->waiting, std::move(target),
                                                   {.deadline = deadline});
  try {
    const std::uint16_t port = parts_->basp->publish(published->address(), std::move(signatures),
                                                     {address.host, address.port});
    parts_->publications.push_back(published);
    return port;
  } catch (...) {
    published->close();  // No other thread knows it.
    throw;
  }
}

detail::bridge_call caf_bridge::make_link(const bridge_address& address) {
  require_allowed(*parts_->basp, address);
  require(address.port != 0, "add_remote needs the port at which the actor is published");
  const std::lock_guard hold(parts_->lock);
  auto& link = parts_->links.emplace_back(
      *parts_->basp, address, bridge::remote_link::rules{.pause = parts_->reconnect_pause});
  return [basp = parts_->basp, &calls = parts_->calls, &link,
          peer = "the CAF node " + net::endpoint{address.host, address.port}.text()](
             caf::message request, duration max_time, const detail::bridge_callback& done) {
    const time_point deadline = detail::deadline_after(std::chrono::steady_clock::now(), max_time);
    const bool is_posted =
        basp->post([&calls, &link, peer, request = std::move(request), deadline, done] {
          const std::uint64_t key = calls.open(peer, deadline, done);
          link.use([&calls, key, request](const auto& found) { calls.send(key, found, request); },
                   deadline);
        });
    if (!is_posted) done(error{errc::stopping, "the bridge was destroyed"});
  };
}

}  // namespace troupe

// The functions of runtime/include/troupe/bridge.hpp.

#include <troupe/bridge.hpp>
#include <troupe/support/text.hpp>

#include <caf/detail/pretty_type_name.hpp>

#include <list>
#include <stdexcept>

#include "runtime/bridge/publication.hpp"
#include "runtime/bridge/remote_link.hpp"

namespace troupe {
namespace {

void require(bool condition, const char* rule) {
  if (!condition) throw std::invalid_argument(rule);
}

}  // namespace

void detail::require_caf_type(const caf::actor_system& system, std::uint16_t number,
                              const std::type_info& type) {
  if (system.types().portable_name(number, &type) != system.types().default_type_name()) return;
  throw std::invalid_argument(
      concat({"CAF cannot send the type ", caf::detail::pretty_type_name(type),
              ": call add_message_type for it in bridge_options::configure"}));
}

/// Posted functions refer to the publications and the links, so these stay until `basp` has stopped.
struct caf_bridge::parts {
  std::shared_ptr<bridge::basp_system> basp;
  duration reconnect_pause{0};
  std::mutex lock;  // for the two lists
  std::list<bridge::publication> publications;
  std::list<bridge::remote_link> links;
};

caf_bridge::caf_bridge(const bridge_options& options) : parts_(std::make_unique<parts>()) {
  using namespace std::chrono_literals;
  require(options.timeout >= 1ms && options.timeout <= 1h,
          "bridge_options::timeout must be between 1 ms and 1 h");
  require(options.reconnect_pause >= 0ms && options.reconnect_pause <= 1h,
          "bridge_options::reconnect_pause must be between 0 and 1 h");
  require(options.message_limit_bytes >= 1024,
          "bridge_options::message_limit_bytes must be at least 1024");
  parts_->basp = std::make_shared<bridge::basp_system>(options);
  parts_->reconnect_pause = options.reconnect_pause;
}

caf_bridge::~caf_bridge() {
  parts_->basp->close([this] {
    for (auto& published : parts_->publications) published.close();
    for (auto& link : parts_->links) link.close();
  });
  for (auto& link : parts_->links) link.join();
  parts_->basp->stop();
}

const caf::actor_system& caf_bridge::system() const { return parts_->basp->system(); }

std::uint16_t caf_bridge::publish_call(detail::bridge_call call, std::set<std::string> signatures,
                                       const bridge_address& address, duration deadline) {
  parts_->basp->require_allowed(address);
  require(deadline > duration{0}, "the deadline of a published service must be positive");
  require(address.certificate_name.empty(),
          "publish cannot check certificate_name: it accepts every certificate of the CA");
  const std::lock_guard hold(parts_->lock);
  auto& published = parts_->publications.emplace_back(parts_->basp, std::move(call), deadline);
  const auto receive = [&published](caf::mailbox_element& request) { published.receive(request); };
  try {
    return parts_->basp->publish(parts_->basp->make_address(receive), std::move(signatures),
                                 address);
  } catch (...) {
    parts_->publications.pop_back();
    throw;
  }
}

detail::bridge_call caf_bridge::make_link(const bridge_address& address) {
  parts_->basp->require_allowed(address);
  require(address.port != 0, "add_remote needs the port at which the actor is published");
  const std::lock_guard hold(parts_->lock);
  auto& link = parts_->links.emplace_back(*parts_->basp, address, parts_->reconnect_pause);
  return [basp = parts_->basp, &link](caf::message request, duration max_time,
                                      const detail::bridge_callback& done) {
    const time_point deadline = detail::deadline_after(std::chrono::steady_clock::now(), max_time);
    const bool is_posted = basp->post([&link, request = std::move(request), deadline, done] {
      link.call(request, deadline, done);
    });
    if (!is_posted) done(error{errc::stopping, "the bridge was destroyed"});
  };
}

}  // namespace troupe

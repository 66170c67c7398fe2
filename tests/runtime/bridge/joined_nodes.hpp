#pragma once

#include <troupe/actors.hpp>
#include <troupe/caf_node.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/support/awaited_value.hpp>

#include <gtest/gtest.h>
#include <caf/io/all.hpp>

#include <thread>

#include "tests/runtime/bridge/order.hpp"
#include "tests/support/contains.hpp"

namespace troupe::test {

inline constexpr duration patience =
    std::chrono::minutes(1);  // It only keeps a failing test from hanging.

/// Only the plain node registers it.
struct voucher {
  int value = 0;
};
template <class Inspector>
typename Inspector::result_type inspect(Inspector& inspector, voucher& content) {
  return inspector(caf::meta::type_name("voucher"), content.value);
}

/// For the health and the metrics, whose changes are no events.
template <class Condition>
bool eventually(const Condition& condition) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::yield();
  }
  return true;
}

/// A node with the module "caf", and an actor system of plain CAF in the same process.
class joined_nodes : public testing::Test {
 protected:
  struct plain_config : caf::actor_system_config {
    plain_config() {
      shop::register_types(*this);
      add_message_type<voucher>("voucher");
      load<caf::io::middleman>().set("scheduler.policy", caf::atom("sharing"));
      set("scheduler.max-threads", 2);
    }
  };

  joined_nodes() { settings.log.level = "error"; }
  void TearDown() override {
    host.reset();
    for (const caf::actor& spawned : plain_actors)
      caf::anon_send_exit(spawned, caf::exit_reason::kill);
  }

  void start() {
    host.emplace(settings, std::vector{caf_module(shop::register_types)});
    joined = host->find_module<caf_node>();
  }
  void connect_to(const std::string& name, std::uint16_t port) {
    settings.of<caf_settings>().connect[name] = "127.0.0.1:" + std::to_string(port);
  }
  template <class Behavior>
  caf::actor spawn_plain(const std::string& name, Behavior behavior) {
    const caf::actor& spawned = plain_actors.emplace_back(plain.spawn(std::move(behavior)));
    connect_to(name, *plain.middleman().publish(spawned, 0, "127.0.0.1"));
    return spawned;
  }

  /// The handle that the plain node gets when the target is published.
  template <class Handle = caf::actor, class Target>
  Handle remote(const Target& target) {
    auto found =
        plain.middleman().remote_actor<Handle>("127.0.0.1", joined.publish<Handle>(target, 0));
    if (!found) throw std::runtime_error(plain.render(found.error()));
    return *found;
  }
  /// The response as CAF prints it, or the text of an error.
  template <class... Value>
  std::string ask(const caf::actor& target, Value... values) {
    const auto out = std::make_shared<awaited_value<std::string>>();
    const auto read = [out](const caf::type_erased_tuple* response) {
      if (response == nullptr) return out->set("dropped");
      out->set(response->match_elements<caf::error>()
                   ? to_error(response->get_as<caf::error>(0)).text
                   : to_string(caf::message::copy(*response)));
    };
    send_request(plain, target, read, std::move(values)...);
    return out->wait_until(std::chrono::steady_clock::now() + patience).value_or("no response");
  }
  std::string await_down(const caf::actor& watched) {
    self->monitor(watched);
    std::string out = "still up";
    self->receive([&](const caf::down_msg& down) { out = plain.render(down.reason); },
                  caf::after(patience) >> [] {});
    return out;
  }
  [[nodiscard]] bool has_metric(const std::string& line) const {
    return eventually([&] { return contains(host->metrics_text(), line + "\n"); });
  }
  [[nodiscard]] std::string problem_of(const std::string& component) const {
    for (const component_health& part : host->health_report()) {
      if (part.name == component) return part.reason;
    }
    return "no such component";
  }

  plain_config config;
  caf::actor_system plain{config};
  caf::scoped_actor self{plain};
  std::vector<caf::actor> plain_actors;
  options settings;
  std::optional<node> host;
  caf_node joined;
};

}  // namespace troupe::test

#pragma once

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "chaos/cluster/simulated_cluster.hpp"
#include "tests/support/contains.hpp"

namespace troupe::cluster {

using namespace std::chrono_literals;

class cluster_fixture : public testing::Test {
 protected:
  void TearDown() override {
    if (HasFailure()) std::cout << join(world.log, "\n") << '\n';
  }

  /// The first node is the oldest, and the seed of the others.
  void start(std::size_t count, const cluster_section& settings = {}) {
    for (std::size_t host = 0; host < count; ++host) {
      nodes.start(host, {.seeds = {0}, .settings = settings});
      wait(10ms);
    }
    ASSERT_TRUE(come_to_agree());
    wait(1s);
  }
  void wait(duration time) { world.events.run_for(time); }
  bool come_to_agree() {
    return nodes.run_until([&] { return nodes.agrees(); }, 5s).has_value();
  }
  void on(std::size_t host, const std::function<void(cluster_state&)>& action) {
    nodes[host].run([&] { action(nodes[host].state()); });
  }
  cluster_view view(std::size_t host) { return nodes[host].state().view(); }
  /// For example "up suspect down", in the order of the names.
  std::string states(std::size_t host) {
    return join(view(host).members, " ",
                [](const cluster_member& shown) { return to_string(shown.state); });
  }
  std::uint64_t rejections(std::size_t host, rejection kind) {
    return nodes[host].state().context().counters.rejections[static_cast<std::size_t>(kind)];
  }
  [[nodiscard]] long logged(std::string_view text) const {
    return std::ranges::count_if(world.log,
                                 [&](const std::string& line) { return contains(line, text); });
  }

  [[nodiscard]] call_request request_for(const std::string& service, const std::string& key = {},
                                         duration time = 1s) const {
    call_request request{.call = {}, .deadline = world.events.now() + time, .done = {}};
    request.call.set_service(service);
    request.call.set_key(key);
    return request;
  }
  /// The text becomes the payload of the reply, or its error code.
  std::shared_ptr<std::string> begin_call(std::size_t host, call_request request) {
    auto outcome = std::make_shared<std::string>();
    request.done = [this, outcome](const wire::Reply& reply) {
      last_error = error_in(reply);
      *outcome += last_error ? reply.error_code() : reply.payload();
    };
    on(host, [&](cluster_state& state) { state.outgoing().start(std::move(request)); });
    return outcome;
  }
  std::string call(std::size_t host, call_request request) {
    const auto outcome = begin_call(host, std::move(request));
    nodes.run_until([&] { return !outcome->empty(); }, 1min, 1ms);
    return *outcome;
  }
  std::string call(std::size_t host, const std::string& service, const std::string& key = {}) {
    return call(host, request_for(service, key));
  }

  /// Returns a key that belongs to the host while all nodes are up.
  std::string key_of(std::size_t host, const std::string& service) {
    service_directory directory(nodes[host].state().members());
    for (int number = 0;; ++number) {
      if (owner_of(std::to_string(number), directory.find(service)->providers)->node->is_self)
        return std::to_string(number);
    }
  }

  chaos::simulated_cluster nodes{1};
  chaos::cluster_world& world = nodes.world;
  error last_error;
};

}  // namespace troupe::cluster

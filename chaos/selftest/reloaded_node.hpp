#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

#include "chaos/discovery/drills/http_requests.hpp"
#include "chaos/engine/simulator/simulated_port.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::chaos {

/// A node with a port, and with one module that only keeps the settings that it is given. It has the
/// routes /viewer, /operator and /admin, which respond with the name of the token.
class reloaded_node {
 public:
  reloaded_node(simulation& world, const options& settings)
      : module_settings(settings), world_(world) {
    const detail::module_factory module = [this](const auto&) {
      return std::make_unique<settings_module>(module_settings);
    };
    const detail::tree_hooks hooks{
        .decorate = std::bind_front(&reloaded_node::count_start, this),
        .simulated = detail::simulated_process{
            world.system(), {}, std::make_shared<watched_clock>(*this), 0, port_.server_factory()}};
    run([&] { core_.emplace(settings, std::vector{module}, hooks); });
    for (const auto role : {http_access::viewer, http_access::operator_, http_access::admin}) {
      core_->add_route({.path = concat({"/", to_string(role)}),
                        .name = "user",
                        .description = "Returns the name of the token.",
                        .access = role,
                        .handler = [](const http_request& request, const http_responder& respond) {
                          respond({.body = request.user});
                        }});
    }
  }
  ~reloaded_node() {
    before_wait = nullptr;
    run([&] { core_.reset(); });
  }
  reloaded_node(const reloaded_node&) = delete;
  reloaded_node& operator=(const reloaded_node&) = delete;

  [[nodiscard]] detail::node_core& core() { return *core_; }

  /// Runs a task that may block on the thread of the node, and lets time pass until it has ended.
  void run(const std::function<void()>& task) {
    bool is_done = false;
    thread_->post([&] {
      task();
      is_done = true;
    });
    world_.settle();
    while (!is_done) {
      if (!world_.step(time_point::max()))
        throw std::runtime_error("a task of the node never ends");
      world_.settle();
    }
  }

  /// Sends a request whose handler does not have to wait.
  http_reply get(const std::string& path, const std::string& headers = "") {
    const auto socket = port_.connect("10.0.0.1");
    port_.write(socket, http_text("GET " + path, headers + "Connection: close\r\n"));
    world_.run_until(world_.now());  // With `http.half_close_cancels`, it must not leave earlier.
    port_.leave(socket);
    world_.run_until(world_.now());
    if (socket->responses.empty()) throw std::runtime_error(path + " does not respond");
    return http_reply(socket->responses.front().bytes);
  }

  options module_settings;
  std::map<std::string, int> starts;  // of actors, by path
  std::function<void()> before_wait;  // is called when the thread of the node begins to wait

 private:
  class settings_module final : public node_module {
   public:
    explicit settings_module(options& settings) : settings_(settings) {}
    module_children children() override { return {}; }
    void reload(const options& settings) override { settings_ = settings; }

   private:
    options& settings_;
  };

  class watched_clock final : public thread_clock {
   public:
    explicit watched_clock(const reloaded_node& node) : node_(node) {}
    [[nodiscard]] time_point now() const override { return node_.thread_->now(); }
    [[nodiscard]] bool may_wait() const override { return node_.thread_->may_wait(); }
    [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                          time_point until) const override {
      if (node_.before_wait) node_.before_wait();
      return node_.thread_->prepare_wait(is_done, until);
    }

   private:
    const reloaded_node& node_;
  };

  caf::actor count_start(const std::string& path, caf::actor handle) {
    ++starts[path];
    return handle;
  }

  simulation& world_;
  const std::shared_ptr<simulated_thread> thread_ =
      std::make_shared<simulated_thread>(world_, 0, std::make_shared<node_clock>(world_));
  simulated_port port_{world_, thread_};
  std::optional<detail::node_core> core_;
};

}  // namespace troupe::chaos

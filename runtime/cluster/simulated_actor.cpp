#include "runtime/cluster/simulated_actor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/mix.hpp>

#include <utility>

#include "runtime/cluster/cluster_driver.hpp"

namespace troupe::cluster {
namespace {

class simulated_link final : public link {
 public:
  simulated_link(connection_id socket, bool is_outgoing, std::shared_ptr<link_home> its_home)
      : link(socket, is_outgoing, std::move(its_home)) {}

  using link::receive;

  // A `frame_stream` confirms small messages by their bytes. That goes with the next frame here, so that the
  // events of a run do not depend on the size of calls, which tracing changes.
  void flush() override {
    constexpr std::string_view messages_read("\0\0\0\0\5", 5);
    const std::string bytes = take_output();
    unsent_ += bytes;
    if (!bytes.empty() && bytes != messages_read && !is_shut_down_)
      home().hub->setup().simulated->send(id(), std::exchange(unsent_, {}));
  }
  void shut_down() override {
    flush();
    if (!std::exchange(is_shut_down_, true)) home().hub->setup().simulated->close(id());
  }
  void note_end() { is_shut_down_ = true; }

 private:
  void request_flush() override { flush(); }

  std::string unsent_;
  bool is_shut_down_ = false;
};

/// The cluster's actor reads them itself.
class simulated_link_set final : public link_set {
 public:
  using link_set::link_set;

  /// The sockets have been closed.
  void note_end() const {
    for (const auto& [socket, open] : all()) static_cast<simulated_link&>(*open).note_end();
  }

  [[nodiscard]] connection_id connect(const std::string& address) override {
    const std::uint64_t socket = home()->hub->setup().simulated->connect(address);
    add(std::make_shared<simulated_link>(socket, true, home()));
    return socket;
  }

  // An event waits in the mailbox, and its socket may be closed meanwhile.
  [[nodiscard]] detail::simulated_links::listener listener() {
    const auto on_actor = [this, actor = home()->actor](auto handle) {
      return [this, actor, handle](const auto&... event) {
        post_to(actor, {[this, handle, event...](cluster_state&) { (this->*handle)(event...); }});
      };
    };
    return {.accepted = on_actor(&simulated_link_set::accepted),
            .received = on_actor(&simulated_link_set::received),
            .closed = on_actor(&simulated_link_set::closed_by_peer)};
  }

 private:
  [[nodiscard]] std::shared_ptr<simulated_link> link_at(std::uint64_t socket) const {
    return std::static_pointer_cast<simulated_link>(find(socket));
  }
  void accepted(std::uint64_t socket, const std::string& address) {
    add(std::make_shared<simulated_link>(socket, false, home()));
    state().links().accepted(socket, address);
  }
  void received(std::uint64_t socket, const std::string& bytes) {
    const std::shared_ptr<simulated_link> source = link_at(socket);
    if (!source) return;
    if (source->receive(bytes)) read(socket);
    source->flush();
  }
  void closed_by_peer(std::uint64_t socket) {
    if (const std::shared_ptr<simulated_link> source = link_at(socket)) source->note_end();
    end(socket, {std::nullopt, "the peer has closed the connection"});
  }
};

class simulated_actor_state {
 public:
  using handle = caf::typed_actor<caf::reacts_to<cluster_task>, caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "cluster";

  simulated_actor_state(handle::pointer self, const std::shared_ptr<cluster_hub>& hub,
                        const std::shared_ptr<telemetry::metrics>& metrics, actor_clock time,
                        std::uint64_t seed)
      : self_(self),
        links_(self->address(), hub),
        hub_(hub),
        time_(std::move(time)),
        driver_({.actor = self->address(),
                 .hub = hub,
                 .metrics = metrics,
                 .peers = links_,
                 .seed = seed,
                 .now = time_.now(self)}) {
    hub_->setup().simulated->listen(links_.listener());
    hub_->set_simulated_actor([this](const cluster_task& task) { run(task.run); });
    hub_->quarantine()->simulated_last_words = std::bind_front(&cluster_driver::announce, &driver_);
  }
  ~simulated_actor_state() {
    hub_->set_simulated_actor(nullptr);
    hub_->quarantine()->simulated_last_words = nullptr;
    hub_->setup().simulated->shut_down();
    links_.note_end();
  }
  simulated_actor_state(const simulated_actor_state&) = delete;
  simulated_actor_state& operator=(const simulated_actor_state&) = delete;

  handle::behavior_type make_behavior() {
    run([](cluster_state&) {});
    return {[this](const cluster_task& task) { run(task.run); },
            [this](tick_atom) { run([this](cluster_state&) { driver_.timer_rang(); }); }};
  }

 private:
  void run(const std::function<void(cluster_state&)>& action) {
    const auto delay = driver_.run(time_.now(self_), action);
    links_.flush();
    if (delay) time_.send_after(self_, *delay, tick_atom::value);
  }

  handle::pointer self_;
  simulated_link_set links_;
  const std::shared_ptr<cluster_hub> hub_;
  const actor_clock time_;
  cluster_driver driver_;
};

}  // namespace

caf::actor spawn_simulated_actor(supervision::spawn_context& context,
                                 const std::shared_ptr<cluster_hub>& hub,
                                 const std::shared_ptr<telemetry::metrics>& metrics) {
  const std::uint64_t seed = mix(context.seed ^ hub->host()->entropy(), context.incarnation.value);
  return caf::actor_cast<caf::actor>(context.system.spawn<actor_base<simulated_actor_state>>(
      hub, metrics, context.environment->time, seed));
}

}  // namespace troupe::cluster

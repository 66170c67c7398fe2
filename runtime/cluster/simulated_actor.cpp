#include "runtime/cluster/simulated_actor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/mix.hpp>

#include <map>
#include <set>
#include <utility>

#include "runtime/cluster/cluster_driver.hpp"

namespace troupe::cluster {
namespace {

class simulated_actor_state final : private network {
 public:
  using handle = caf::typed_actor<caf::reacts_to<cluster_task>, caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "cluster";

  simulated_actor_state(handle::pointer self, const std::shared_ptr<cluster_hub>& hub,
                        const std::shared_ptr<telemetry::metrics>& metrics, actor_clock time,
                        std::uint64_t seed)
      : self_(self),
        links_(hub->simulated),
        hub_(hub),
        time_(std::move(time)),
        driver_({.actor = self->address(),
                 .hub = hub,
                 .metrics = metrics,
                 .peers = *this,
                 .seed = seed,
                 .now = time_.now(self)}) {
    links_->listen(listener());
    hub_->run_simulated = [this](const cluster_task& task) { run(task.run); };
    hub_->quarantine->simulated_last_words = std::bind_front(&cluster_driver::announce, &driver_);
  }
  ~simulated_actor_state() override {
    hub_->run_simulated = nullptr;
    hub_->quarantine->simulated_last_words = nullptr;
    links_->shut_down();
  }

  handle::behavior_type make_behavior() {
    run([](cluster_state&) {});
    return {[this](const cluster_task& task) { run(task.run); },
            [this](tick_atom) { run([this](cluster_state&) { driver_.timer_rang(); }); }};
  }

 private:
  void run(const std::function<void(cluster_state&)>& action) {
    if (const auto delay = driver_.run(time_.now(self_), action))
      time_.send_after(self_, *delay, tick_atom::value);
  }

  // An event waits in the mailbox, and its socket may be closed meanwhile.
  detail::simulated_links::listener listener() {
    const caf::actor_addr actor = self_->address();
    return {.accepted =
                [this, actor](std::uint64_t socket, const std::string& address) {
                  post_to(actor, {[this, socket, address](cluster_state& state) {
                            open_.insert(socket);
                            state.links().accepted(socket, address);
                          }});
                },
            .received =
                [this, actor](std::uint64_t socket, std::string bytes) {
                  post_to(actor, {[this, socket, bytes = std::move(bytes)](cluster_state& state) {
                            if (open_.contains(socket)) state.links().received(socket, bytes);
                          }});
                },
            .closed =
                [this, actor](std::uint64_t socket) {
                  post_to(actor, {[this, socket](cluster_state& state) {
                            if (open_.erase(socket) > 0)
                              state.links().closed(socket, "the peer has closed the connection");
                          }});
                }};
  }

  [[nodiscard]] connection_id connect(const std::string& address) override {
    return *open_.insert(links_->connect(address)).first;
  }
  // A `frame_stream` confirms small messages by their bytes. That goes with the next frame here, so that the
  // events of a run do not depend on the size of calls, which tracing changes.
  void send(connection_id socket, std::string_view bytes) override {
    constexpr std::string_view messages_read("\0\0\0\0\5", 5);
    unsent_[socket] += bytes;
    if (bytes != messages_read) links_->send(socket, unsent_.extract(socket).mapped());
  }
  void close(connection_id socket) override {
    open_.erase(socket);
    links_->close(socket);
  }
  [[nodiscard]] bool may_use_name(connection_id /*socket*/,
                                  const std::string& /*name*/) const override {
    return true;
  }

  handle::pointer self_;
  const std::shared_ptr<detail::simulated_links> links_;
  const std::shared_ptr<cluster_hub> hub_;
  const actor_clock time_;
  std::set<connection_id> open_;
  std::map<connection_id, std::string> unsent_;
  cluster_driver driver_;
};

}  // namespace

caf::actor spawn_simulated_actor(supervision::spawn_context& context,
                                 const std::shared_ptr<cluster_hub>& hub,
                                 const std::shared_ptr<telemetry::metrics>& metrics) {
  const std::uint64_t seed = mix(context.seed ^ hub->host->entropy(), context.incarnation.value);
  return caf::actor_cast<caf::actor>(context.system.spawn<actor_base<simulated_actor_state>>(
      hub, metrics, context.environment->time, seed));
}

}  // namespace troupe::cluster

#include "runtime/cluster/cluster_actor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include <random>

#include "runtime/cluster/calls/pending_call.hpp"
#include "runtime/cluster/calls/postponed_jobs.hpp"
#include "runtime/cluster/cluster_driver.hpp"
#include "runtime/cluster/cluster_thread.hpp"
#include "runtime/cluster/transport/last_words.hpp"
#include "runtime/cluster/transport/socket_network.hpp"
#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {

/// The state of the cluster's actor in a real node.
class broker_state {
 public:
  broker_state(caf::io::broker& self, const std::shared_ptr<cluster_hub>& hub,
               std::shared_ptr<telemetry::metrics> metrics, std::uint64_t seed, int listener)
      : self_(self),
        hub_(hub),
        sockets_(self.system(), self.address(), hub, listener),
        driver_({.actor = self.address(),
                 .hub = hub,
                 .metrics = std::move(metrics),
                 .peers = sockets_,
                 .seed = seed,
                 .now = now()}) {}

  caf::behavior make_behavior() {
    using namespace caf::io;
    if (hub_->setup().addresses.listen)
      last_words_.emplace(self_, cluster_thread::loop_of(self_.system()));
    run([](cluster_state&) {});
    return {
        [this](const cluster_task& task) { run(task.run); },
        [this](const new_data_msg& blame) { announce_crash({blame.buf.data(), blame.buf.size()}); },
        [this](tick_atom) {
          run([&](cluster_state&) {
            driver_.timer_rang();
            sockets_.tick();
          });
        },
    };
  }

 private:
  [[nodiscard]] time_point now() const { return self_.clock().now(); }

  void announce_crash(const std::string& blame) {
    if (const auto entry = hub_->quarantine()->read_blame(blame)) driver_.announce(*entry);
    last_words_->end_process();
  }

  // CAF does not catch the exceptions of all handlers of a broker.
  template <class Action>
  void run(const Action& action) try {
    reply_jobs replies;
    const postponed_jobs::scope postponing(jobs_);
    const auto delay = driver_.run(now(), action);
    // Under load, the frames and jobs of several messages share their system calls.
    constexpr unsigned max_batch = 16;
    if (++runs_ % max_batch == 0 || self_.mailbox().blocked() || self_.mailbox().empty()) {
      sockets_.flush();
      jobs_.flush();
    }
    if (delay) self_.delayed_send(&self_, *delay, tick_atom::value);
  } catch (...) {
    self_.quit(crash_error(std::current_exception(), {}, false));
  }

  caf::io::broker& self_;
  const std::shared_ptr<cluster_hub> hub_;
  postponed_jobs jobs_;
  socket_network sockets_;
  cluster_driver driver_;
  std::optional<last_words> last_words_;
  unsigned runs_ = 0;
};

class cluster_broker final : public caf::io::broker {
 public:
  cluster_broker(caf::actor_config& config, std::shared_ptr<cluster_hub> hub,
                 std::shared_ptr<telemetry::metrics> metrics, int listener)
      : broker(config), loop_(config.host) {
    // Nodes with the same `node.seed` must still have different ids.
    std::random_device entropy;
    driver_.emplace(*this, std::move(hub), std::move(metrics),
                    std::uniform_int_distribution<std::uint64_t>()(entropy), listener);
    hand_over(this);
  }

  [[nodiscard]] const char* name() const override { return "cluster"; }
  void on_exit() override { driver_.reset(); }

  // A broker of CAF leaves its mailbox open when it ends, so the calls in it would never get a reply.
  bool cleanup(caf::error&& reason, caf::execution_unit* unit) override {
    close_all();
    // NOLINTNEXTLINE(bugprone-parent-virtual-call): this is the function that closes the mailbox
    return caf::scheduled_actor::cleanup(std::move(reason), unit);
  }

  using broker::enqueue;
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* /*unit*/) override {
    hand_over(this);
    // NOLINTNEXTLINE(bugprone-parent-virtual-call): the parent would choose the middleman's thread
    caf::scheduled_actor::enqueue(std::move(element), loop_);
  }
  caf::invoke_message_result consume(caf::mailbox_element& element) override {
    take_over(this);
    return broker::consume(element);
  }

 private:
  caf::behavior make_behavior() override {
    take_over(this);
    detail::mark_thread_as_links(system());
    return driver_->make_behavior();
  }

  caf::execution_unit* const loop_;
  std::optional<broker_state> driver_;
};

void load_io_module(caf::actor_system_config& config) {
  config.load<caf::io::middleman>().load<cluster_thread>();
  config.set("middleman.workers", 0);
  config.set("middleman.attach-utility-actors", true);
}

listening_socket::listening_socket(endpoint address) : address_(std::move(address)) {
  descriptor_ = take();
  address_.port = *caf::io::network::local_port_of_fd(descriptor_);
}

listening_socket::~listening_socket() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

int listening_socket::take() {
  if (descriptor_ >= 0) return std::exchange(descriptor_, -1);
  const auto opened = begin_listen(address_);
  if (!opened)
    throw std::runtime_error(
        concat({"cluster.listen: cannot listen on ", address_.text(), ": ", opened.error().text}));
  return *opened;
}

caf::actor spawn_cluster_actor(caf::actor_system& system, std::shared_ptr<cluster_hub> hub,
                               std::shared_ptr<telemetry::metrics> metrics,
                               listening_socket* socket) {
  caf::actor_config config(&cluster_thread::loop_of(system));
  return system.spawn_class<cluster_broker, caf::no_spawn_options>(
      config, std::move(hub), std::move(metrics), socket == nullptr ? -1 : socket->take());
}

}  // namespace troupe::cluster

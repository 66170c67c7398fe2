#include "runtime/cluster/cluster_actor.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/alarm.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include <random>
#include <thread>

#include "runtime/cluster/cluster_metrics.hpp"
#include "runtime/cluster/socket_network.hpp"
#include "runtime/cluster/store_requests.hpp"
#include "runtime/node/scheduler.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::cluster {

using poll_atom = caf::atom_constant<caf::atom("poll")>;

/// Connects a `cluster_state` with the sockets, the services and the store of its node.
class cluster_driver final : private local_services, private lease_store {
 public:
  cluster_driver(caf::io::broker& self, std::shared_ptr<cluster_hub> hub,
                 std::shared_ptr<telemetry::metrics> metrics, std::uint64_t seed)
      : self_(self),
        hub_(std::move(hub)),
        metrics_(std::move(metrics)),
        sockets_(self, *hub_),
        state_({.settings = hub_->settings,
                .peers = sockets_,
                .services = *this,
                .store = *this,
                .log = hub_->log,
                .random = rng(seed),
                .now = now(),
                .wall_clock_offset =
                    std::chrono::system_clock::now().time_since_epoch() - now().time_since_epoch()},
               hub_->identity) {}

  ~cluster_driver() override {
    for (const auto& [name, service] : desired_->services) service->set_lease(0, {});
    hub_->view->update(
        [](cluster_view& view) { view.problem = "the links of this node do not run"; });
  }

  caf::behavior make_behavior() {
    using namespace caf::io;
    run([] {});
    return {
        [this](const cluster_task& task) { run([&] { task.run(state_); }); },
        [this](const new_data_msg& data) {
          run([&] {
            sockets_.received(data.handle, {data.buf.data(), data.buf.size()}, state_.links());
          });
        },
        [this](const new_connection_msg& added) {
          run([&] { sockets_.accepted(added.handle, state_.links()); });
        },
        [this](const connection_closed_msg& ended) {
          run([&] { sockets_.closed(ended.handle, state_.links()); });
        },
        [this](const data_transferred_msg& progress) {
          sockets_.written(progress.handle, progress.written);
        },
        [this](poll_atom) { keep_polling(); },
        [this](const acceptor_closed_msg&) {
          self_.quit(make_error(errc::unavailable, "the cluster port was closed"));
        },
        [this](tick_atom) { run([&] { alarm_.rang(now()); }); },
    };
  }

 private:
  [[nodiscard]] time_point now() const { return self_.clock().now(); }

  // CAF does not catch the exceptions of all handlers of a broker.
  template <class Action>
  void run(const Action& action) try {
    const auto time = now();
    state_.run(time, [&] {
      apply_desired_state();
      action();
    });
    // Under load, the frames of several messages share one system call.
    constexpr unsigned max_batch = 16;
    if (++runs_ % max_batch == 0 || self_.mailbox().blocked() || self_.mailbox().empty())
      sockets_.flush();
    if (const auto delay = alarm_.set(state_.next_due(), time, std::chrono::microseconds(200)))
      self_.delayed_send(&self_, *delay, tick_atom::value);
    publish(time);
    const auto poll_time = hub_->settings.busy_poll;
    if (poll_time > duration{0} && !std::exchange(polls_until_, time + poll_time))
      self_.send(&self_, poll_atom::value);
  } catch (...) {
    self_.quit(crash_error(std::current_exception(), {}, false));
  }

  // CAF looks at its sockets without waiting for as long as a broker has messages. By default it does so
  // after every five, and that often the threads that this one waits for get the core.
  void keep_polling() {
    sockets_.flush();
    if (now() >= *polls_until_) return polls_until_.reset();
    if (++polls_ % 5 == 0) std::this_thread::yield();
    self_.send(&self_, poll_atom::value);
  }

  void apply_desired_state() {
    const auto wanted = hub_->desired.get();
    if (wanted == desired_) return;
    for (const auto& [name, service] : desired_->services) {
      if (wanted->find(name) != service.get()) state_.incoming().withdraw(name);
    }
    desired_ = wanted;
    for (const auto& [name, service] : desired_->services) {
      if (!service->offer.signature().empty())
        state_.incoming().offer(service->offer, service->limits);
    }
    state_.links().schedule().set_seeds(desired_->seeds);
    state_.links().connect();
    if (desired_->uses_store) state_.incoming().announce_store();
    state_.set_draining(desired_->draining);
    if (desired_->leave_deadline) state_.leave(*desired_->leave_deadline);
  }

  void publish(time_point time) {
    const std::tuple summary(state_.members().self().record.revision(),
                             state_.members().is_partitioned(), state_.has_departed());
    if (std::exchange(published_summary_, summary) == summary && time < next_publication_) return;
    next_publication_ = time + state_.context().interval / 3;
    auto view = state_.view();
    metrics_.update(view, state_.context().counters);
    hub_->view->set(std::move(view));
  }

  /// Returns a function for any thread, which calls `done` on this actor.
  template <class Callback>
  auto on_actor(Callback done) {
    return [actor = self_.address(), done = std::move(done)](auto... results) mutable {
      post_to(actor, {[done = std::move(done), ... results = std::move(results)](
                          cluster_state&) mutable { done(std::move(results)...); }});
    };
  }

  void execute(wire::Call call, time_point deadline, key_state state,
               local_services::callback done) override {
    const auto& service = *desired_->services.at(call.service());
    service.execute(std::move(call), deadline, std::move(state), on_actor(std::move(done)));
  }

  void set_lease(const std::string& name, std::uint64_t fencing, time_point valid_until) override {
    if (const auto* service = desired_->find(name)) service->set_lease(fencing, valid_until);
  }

  [[nodiscard]] std::uint32_t load() const override {
    std::uint64_t open = 0;
    for (const auto& [name, service] : desired_->services)
      open += service->client ? service->client->open_requests() : 0;
    return static_cast<std::uint32_t>(open);
  }

  void execute(store_request request, lease_store::callback done) override {
    using action = store_request::action;
    const auto shared = hub_->store.implementation();
    const auto lease_time = hub_->settings.lease_time;
    const auto* service = desired_->find(request.lease);
    const auto slot = service == nullptr ? nullptr : service->lease;
    const bool is_release = request.kind == action::release;
    lease_store::callback respond = on_actor(std::move(done));
    if (slot && !is_release && slot->has_failed_within(2 * lease_time)) {
      return respond(error{errc::fenced, "its worker cannot be made on this node"});
    }
    const auto work = [shared, lease_time, owner = owner_, request = std::move(request)] {
      return execute_in(shared->pool, request, owner, lease_time);
    };
    const auto submit = [threads = slot ? hub_->lease_threads : hub_->store_threads, work, respond,
                         max_time = 2 * shared->settings.timeout] {
      threads.run<store_response>(max_time, work, respond);
    };
    // The work of a singleton ends before its successor begins, unless it outlasts the lease.
    if (slot && is_release) return slot->when_returned(submit);
    submit();
  }

  caf::io::broker& self_;
  const std::shared_ptr<cluster_hub> hub_;
  published<desired_state>::version desired_ = std::make_shared<desired_state>();
  cluster_metrics metrics_;
  socket_network sockets_;
  cluster_state state_;
  const std::string owner_ =
      concat({hub_->identity.name, "#", hex_number(state_.members().self().record.node_id())});
  alarm alarm_;
  std::optional<time_point> polls_until_;
  unsigned polls_ = 0;
  unsigned runs_ = 0;
  time_point next_publication_;
  // The revision of the own record, and whether the node is partitioned or has departed. A change of these
  // is published at once.
  std::tuple<std::uint64_t, bool, bool> published_summary_;
};

class cluster_broker final : public caf::io::broker {
 public:
  cluster_broker(caf::actor_config& config, std::shared_ptr<cluster_hub> hub,
                 std::shared_ptr<telemetry::metrics> metrics, int listener)
      : broker(config), listener_(listener) {
    // Nodes with the same `node.seed` must still have different ids.
    std::random_device entropy;
    driver_.emplace(*this, std::move(hub), std::move(metrics),
                    std::uniform_int_distribution<std::uint64_t>()(entropy));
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
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    hand_over(this);
    broker::enqueue(std::move(element), unit);
  }
  caf::invoke_message_result consume(caf::mailbox_element& element) override {
    take_over(this);
    return broker::consume(element);
  }

 private:
  caf::behavior make_behavior() override {
    take_over(this);
    detail::mark_thread_as_shared();
    if (listener_ >= 0) add_doorman(listener_);
    return driver_->make_behavior();
  }

  int listener_;
  std::optional<cluster_driver> driver_;
};

void load_io_module(caf::actor_system_config& config) {
  config.load<caf::io::middleman>();
  config.set("middleman.workers", 0);
  config.set("middleman.attach-utility-actors", true);
  // One busy link must not hold up writes and other links.
  config.set("middleman.max-consecutive-reads", 1);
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
  caf::actor_config config(&system.middleman().backend());
  return system.spawn_class<cluster_broker, caf::no_spawn_options>(
      config, std::move(hub), std::move(metrics), socket == nullptr ? -1 : socket->take());
}

}  // namespace troupe::cluster

#pragma once

#include <troupe/actor_ref.hpp>
#include <troupe/cluster_view.hpp>
#include <troupe/keyed.hpp>
#include <troupe/node.hpp>
#include <troupe/store.hpp>

// Services on several hosts. A program that includes this header links the target troupe::cluster.
// docs/guides/cluster.md leads from two terminals to production.

namespace troupe {

struct call_options {
  // A call without a response after this time is also sent to another node, if its service allows a second
  // attempt. At most 5 % of the calls are. 0 means never.
  duration hedge_after{0};
  call_priority priority = call_priority::normal;
  duration deadline = std::chrono::seconds(1);  // for requests of CAF actors, which name none
  // Hedges count as retries. These have a reserve, so that a node with few calls can hedge as well.
  bool hedges_as_retries = false;
  // For callers that can do the work themselves: a call that would go to this node gets `cancelled`.
  bool cancels_if_local = false;
  // If it is not empty, calls go only to the member of this name. The types must be `serializable`.
  std::string member = {};
};

namespace cluster {
class cluster_module;
}  // namespace cluster

namespace detail {

using singleton_factory = std::function<std::unique_ptr<any_worker>(const lease&)>;

[[nodiscard]] std::shared_ptr<service_client> client_for_key(const service_client& client,
                                                             std::string key);

}  // namespace detail

/// Calls a service wherever it runs. Besides the errors of a `service`, a call gets `unavailable` if no
/// member could take it in time, `too_large`, or `bad_input` if the service has other types.
///
/// A call that has not run goes on to another node. If its node is lost, the caller gets an error, and
/// cannot know whether the call was executed. For an `idempotent` service it is then sent to another node
/// as well, and so it is for a stored key, whose state changes once at most.
template <class Request, class Response>
class cluster_service : public service<Request, Response> {
 public:
  using service<Request, Response>::service;

  /// Calls with the same key, of 1 to 512 bytes, go to the same node while it lives. A keyed service needs
  /// one. Other services may use it for their caches, and move it when their node is much busier than others.
  [[nodiscard]] service<Request, Response> for_key(std::string key) const {
    return service<Request, Response>(detail::client_for_key(*this->client(), std::move(key)));
  }
};

/// The cluster as a program or a module uses it: `cluster_node` is one, and a module that needs "cluster"
/// gets it by `find<cluster_handle>()`. It is valid while its node exists. The functions that add something
/// throw like those of `group`. Thread-safe.
class cluster_handle {
 public:
  /// Calls go to this node if it has a free worker, and else to the less loaded of two. The service need
  /// not exist yet. Throws std::invalid_argument if it runs here with other types, or if it does not and
  /// the types are not serializable.
  template <class Request, class Response>
  [[nodiscard]] cluster_service<Request, Response> service(const std::string& name,
                                                           const call_options& calls = {}) const {
    using handle = cluster_service<Request, Response>;
    return handle(make_client(name, detail::codecs_of<handle>(), calls));
  }

  /// The same by the class of the workers, for a service of `add_keyed` and for one without keys.
  template <detail::service_worker Worker>
  [[nodiscard]] keyed_service<Worker> keys_of(const std::string& name,
                                              const call_options& calls = {}) const {
    return service_for<Worker>(name, calls);
  }
  template <detail::service_worker Worker>
  [[nodiscard]] actor_ref<Worker> actor_of(const std::string& name,
                                           const call_options& calls = {}) const {
    return service_for<Worker>(name, calls);
  }

  /// Like `troupe::actor_at`, outside of a handler.
  template <detail::service_worker Worker>
  [[nodiscard]] result<actor_ref<Worker>> actor_at(std::string_view address) const {
    return detail::as_actor<Worker>(
        client_at(address, detail::codecs_of<detail::service_of<Worker>>()));
  }

  /// Adds a service with one worker for each key in the whole cluster. A worker is made at the first
  /// request for its key: by `make(key)`, which must be thread-safe, or by a constructor with the key or
  /// without. It moves with its state when nodes join, drain or leave. It returns a `cluster_service`, or a
  /// `keyed_service` for a class with `requests`.
  template <keyed_worker Worker, class Make = detail::construct<Worker>>
  auto add_keyed(const std::string& name, const keyed_options& settings = {}, Make make = {}) {
    add_keyed_service(name, settings, codecs_for<Worker>(), factory_for<Worker>(std::move(make)),
                      &detail::entity_handlers<Worker>::suspends, detail::declares_requests<Worker>,
                      detail::class_of<Worker>());
    return added_handle<Worker, keyed_service<Worker>>(name);
  }
  template <class Worker, class Make = detail::construct<Worker>>
    requires(!keyed_worker<Worker>)
  keyed_service<Worker> add_keyed(const std::string& /*name*/,
                                  const keyed_options& /*settings*/ = {}, Make /*make*/ = {}) {
    static_assert(keyed_worker<Worker>,
                  "a key of a cluster needs `save` and `restore` with a serializable state; for "
                  "keys that stay on this node, call `node.group::add_keyed`");
    return {};
  }

  /// Like `group::add_version`, for a service of `add_keyed`, whose options it has. Each node that has the
  /// service needs the version. A key changes its version between two requests: the new worker gets what the
  /// old one has saved. That also happens backwards, so each version must restore what the other saves.
  template <keyed_worker Worker, class Make = detail::construct<Worker>>
  void add_keyed_version(const std::string& name, const std::string& version, Make make = {}) {
    add_version_of_keys(name, version, codecs_for<Worker>(), factory_for<Worker>(std::move(make)),
                        detail::class_of<Worker>());
  }

  /// Adds a service with one `blocking` worker in the whole cluster, on one of the nodes that add it. The
  /// worker is made when its node gets the lease `name`: by `make(lease)`, or by a constructor with the
  /// lease or without. It is destroyed when the lease ends, so no callback may refer to it. If it
  /// cannot be made or hangs (`service_options::hang_time`), another node gets the lease. It returns a
  /// `cluster_service`, or an `actor_ref` for a class with `requests`.
  template <detail::service_worker Worker, class Make = detail::construct<Worker>>
  auto add_singleton(const std::string& name, const service_options& settings = {},
                     Make make = {}) {
    add_singleton_service(name, settings, codecs_for<Worker>(),
                          [make = std::move(make)](const lease& held) {
                            return std::make_unique<detail::typed_worker<Worker>>(make, held);
                          });
    return added_handle<Worker, actor_ref<Worker>>(name);
  }

  /// Like `every`, but on one node of the cluster, under the lease `name`. The first run begins at once.
  /// At least `period` passes between the beginnings of two runs, also if the node changes or all restart.
  /// A run that its node does not survive is not repeated.
  void every_in_cluster(time_limit period, const std::string& name,
                        std::function<void(const lease&)> task);

  /// It is at most half a heartbeat interval old. Does not block.
  [[nodiscard]] cluster_view view() const;
  /// Blocks until the view meets the condition. Returns false after `max_time`.
  bool wait_until(const std::function<bool(const cluster_view&)>& condition,
                  time_limit max_time) const;

  /// A node that drains hands over its keys and singletons, gets no calls that another can take, and is
  /// not ready for HTTP clients. These two do not wait; see `cluster_view::drained`.
  void drain();
  void resume();

  /// The store of `settings.store`. It rejects writes while the node is partitioned.
  [[nodiscard]] durable_store store() const;

 protected:
  explicit cluster_handle(cluster::cluster_module& module) : module_(module) {}

 private:
  friend cluster::cluster_module& module_behind(cluster_handle& handle) { return handle.module_; }

  template <class Worker>
  [[nodiscard]] auto service_for(const std::string& name, const call_options& calls = {}) const {
    using handler = detail::handler_of<Worker>;
    return service<typename handler::request, typename handler::response>(name, calls);
  }

  template <class Worker, class HandleByClass>
  [[nodiscard]] auto added_handle(const std::string& name) const {
    auto added = service_for<Worker>(name);
    return std::conditional_t<detail::declares_requests<Worker>, HandleByClass, decltype(added)>(
        added);
  }

  template <class Worker>
  static detail::service_codecs codecs_for() {
    using handler = detail::handler_of<Worker>;
    static_assert(
        serializable<typename handler::request> && serializable<typename handler::response>,
        "request and response must be Protobuf messages, or have to_proto and from_proto");
    return detail::codecs_of<detail::service_of<Worker>>();
  }

  template <class Worker, class Make>
  static detail::keyed_factory factory_for(Make make) {
    return [make = std::move(make)](const std::string& key) {
      return std::make_shared<detail::typed_keyed_worker<Worker>>(make, key);
    };
  }

  [[nodiscard]] std::shared_ptr<detail::service_client> make_client(
      const std::string& name, detail::service_codecs codecs, const call_options& calls) const;
  [[nodiscard]] detail::found_client client_at(std::string_view address,
                                               const detail::service_codecs& codecs) const;
  void add_keyed_service(const std::string& name, const keyed_options& settings,
                         const detail::service_codecs& codecs, detail::keyed_factory make,
                         detail::suspension_test suspends, bool declares_requests,
                         const detail::keyed_class& worker);
  void add_version_of_keys(const std::string& name, const std::string& version,
                           const detail::service_codecs& codecs, detail::keyed_factory make,
                           const detail::keyed_class& worker);
  void add_singleton_service(const std::string& name, service_options settings,
                             const detail::service_codecs& codecs, detail::singleton_factory make);

  cluster::cluster_module& module_;
};

/// What a node does without `cluster.listen` and `cluster.join`. One that is `alone` starts no actors for the
/// cluster; only `view` and `store` work then.
enum class when_unconfigured : std::uint8_t { cluster_of_one, alone };

/// The module "cluster", which needs "store". `cluster_node` says what it does.
[[nodiscard]] module_definition cluster_module(
    when_unconfigured mode = when_unconfigured::cluster_of_one);
/// `cluster`, and the options --cluster and --join of `node`, for <troupe/program.hpp>. It is in the target
/// troupe::cluster_commands.
void cluster_commands(cli::command_table& program);

/// A node that joins others as `settings.cluster` says. Without `listen` and `join` it is a cluster of one.
///
///   troupe::options settings;
///   settings.cluster.join = "127.0.0.1:7000";
///   troupe::cluster_node node(settings);
///   auto prices = node.service<shop::Order, shop::Price>("pricing");
///   troupe::result<shop::Price> price = prices.call(order, 1s);
///
/// Other nodes can call each service that is added to it and has `serializable` types; one in a group has
/// a name like "shop/pricing". The handle that `add` returns stays local.
///
/// The constructor does not wait for the cluster; calls do. It also throws if the node would listen beyond
/// loopback without TLS. `stop` hands over keys and singletons within `node.drain_time`, and leaves. Thread-safe.
class cluster_node : public node, public cluster_handle {
 public:
  /// It adds `store_module()` and `cluster_module()` to `modules`, unless they are among them.
  explicit cluster_node(options settings = options(),
                        const std::vector<module_definition>& modules = {});

  /// For keys that stay on this node, call `group::add_keyed`.
  using cluster_handle::add_keyed;

 protected:
  using unconfigured = when_unconfigured;
  cluster_node(options settings, const std::vector<module_definition>& modules, unconfigured mode);
};

}  // namespace troupe

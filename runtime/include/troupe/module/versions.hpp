#pragma once

// For a module that keeps the versions of services and chooses one for each call, as rollouts do. The
// runtime starts the workers and carries the calls. docs/guides/modules.md is the guide.

#include <troupe/group.hpp>
#include <troupe/interface.hpp>
#include <troupe/module/worker_usage.hpp>
#include <troupe/support/awaited_value.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

// Under these names they are public. A value points to a request or a response of the service's type.
using detail::any_result;
using detail::any_value;
using detail::outgoing_request;
using detail::service_client;
// Its public members are `name`, `options` and `inherits_options`. The others are only passed on.
using detail::define_service;
using detail::service_definition;

namespace detail {
class reachable_version;
}  // namespace detail

/// The series of metrics with this prefix and these labels are in use for as long as `user` exists. See
/// `metric_registry::remove_series`.
struct series_use {
  std::weak_ptr<const void> user;
  std::string prefix;
  std::map<std::string, std::string> labels;
};

/// The workers of one version. Only a `hosted_service` makes it. Thread-safe, and may outlive the node.
class service_version : public interface {
 public:
  [[nodiscard]] virtual const std::string& name() const = 0;
  /// Reaches them past the router of the service, also as `service<Request, Response>(client())`.
  [[nodiscard]] virtual const std::shared_ptr<service_client>& client() const = 0;
  /// Is set when they have first started, or to the reason why one has not.
  [[nodiscard]] virtual std::shared_ptr<const awaited_value<error>> started() const = 0;

  // These four are 0 or empty for workers on other nodes.

  [[nodiscard]] virtual std::uint64_t open_requests() const = 0;
  /// Those open requests that a worker has begun, and responds to later.
  [[nodiscard]] virtual std::size_t suspended_requests() const = 0;
  [[nodiscard]] virtual std::vector<series_use> series() const = 0;
  /// Is also empty unless they are isolated. It reads a file of /proc for each process.
  [[nodiscard]] virtual std::optional<worker_usage> usage() const = 0;

 private:
  friend class detail::reachable_version;
  service_version() = default;
};

/// A call that needs a version. It is valid only during `version_router::route`.
struct routed_call {
  const outgoing_request& request;  // It has its ids.
  const call_attributes& attributes;
  std::string_view routing_key;  // of the attributes; for a keyed service, the key
  time_point now;
  // It is for an item of a pipeline.
  bool is_item = false;
};

/// Where a call goes. The functions may be empty. They run on any thread and must not block, and their
/// exceptions are logged.
struct version_route {
  std::shared_ptr<const service_version> version;
  // Gets the response of the version, before a fallback replaces it. `is_imposed` says that its error is
  // from the service's rate limit, the caller's cancellation or the stop of a node, and not from a worker.
  std::function<void(const any_result& response, bool is_imposed)> before_caller = {};
  std::function<void(const any_result& response)> after_caller = {};
  // After an error that is neither imposed nor `deadline_exceeded`, the call is routed once more, with the name
  // of this version in its attributes. The caller then gets that response.
  std::shared_ptr<const service_version> standby = {};
};

/// Chooses the version of each call of one service, on the caller's thread. It must be thread-safe and never
/// block. It lives as long as any handle of the service, so it may outlive the node.
class version_router : public interface {
 public:
  /// An error goes to the caller, and an exception as `crashed`. A version of another service is `bad_config`.
  [[nodiscard]] virtual result<version_route> route(const routed_call& call) = 0;
  /// All that `route` may return now. `service::invalidate` reaches their caches.
  [[nodiscard]] virtual std::vector<std::shared_ptr<const service_version>> versions() const = 0;
};

enum class version_use : std::uint8_t {
  calls,
  // One worker with a thread of low priority, and no breaker or cache. Its calls count neither for the
  // service nor as open requests of the node.
  shadow
};

/// A service of this node, to which a keeper can add versions. Thread-safe, and never blocks. Drop it in
/// `node_module::release`, and keep it out of the router.
class hosted_service : public interface {
 public:
  /// Such as "shop/pricing" for a service in a group.
  [[nodiscard]] virtual const std::string& name() const = 0;
  [[nodiscard]] virtual const service_definition& definition() const = 0;
  [[nodiscard]] const service_options& options() const { return definition().options; }
  /// Also true for a singleton, which never has a second version.
  [[nodiscard]] virtual bool is_keyed() const = 0;

  /// The workers with which it was added. Null after `declare_service`.
  [[nodiscard]] virtual std::shared_ptr<const service_version> first_version() const = 0;
  /// From now on, `router` gets all calls. Until then they go to the first version at no cost. Throws
  /// std::logic_error at a second call.
  virtual void route_by(std::shared_ptr<version_router> router) = 0;

  /// Returns the version `options.version` as it would run: it always has the objective, the rate limit and
  /// the interceptors of the service. Returns `bad_input` if its name or its types do not fit.
  [[nodiscard]] virtual result<service_definition> complete(service_definition version) const = 0;
  /// Completes a version and begins to start it, as "services/shop.pricing@2.0" in the tree. Fails like
  /// `complete`, and with `bad_config` for its options. After other errors a later attempt may succeed.
  [[nodiscard]] virtual result<std::shared_ptr<const service_version>> start(
      service_definition version, version_use use) = 0;
  /// Orders what `start` has returned to stop; its open calls fail. Repeat it until it returns true: then the
  /// workers are gone, and their name is free.
  [[nodiscard]] virtual bool stop(const service_version& version) = 0;
  /// For a version that gets no calls any more, so that none could close its breaker. A forced state stays.
  virtual void reset_breaker(const service_version& /*version*/) {}

  /// Lets the other nodes of a cluster call a version of this node. Returns false outside of a cluster, and
  /// if the service is keyed or its types are not `serializable`.
  [[nodiscard]] virtual bool offer(const service_version& version) = 0;
  virtual void withdraw(const std::string& version) = 0;
  /// The names of the versions that other nodes offer.
  [[nodiscard]] virtual std::vector<std::string> offered_versions() const = 0;
  /// Reaches one of these. Null where `offer` returns false.
  [[nodiscard]] virtual std::shared_ptr<const service_version> remote_version(
      const std::string& version) const = 0;
};

/// Learns of the services of a node, and implements two functions of `group`. It is called on the threads that
/// use a group, where it may block, and its exceptions reach the program.
class version_keeper : public interface {
 public:
  virtual void service_added(std::shared_ptr<hosted_service> service) = 0;
  /// `name` may be that of a group, whose services are then gone too. The keeper stops their versions.
  virtual void member_removed(const std::string& name) = 0;
  virtual void add_version(const std::string& service, service_definition version) = 0;
  virtual void remove_version(const std::string& service, const std::string& version) = 0;
};

/// For `node_module::add_services`, with its group: the keeper learns of all services that are added from now
/// on. Throws std::logic_error if the node has a keeper, as it does with `rollouts_module()`.
void keep_versions(group& services, std::weak_ptr<version_keeper> keeper);

/// A service without handles and without first workers, for a module that calls the versions itself. They get
/// the types and the options of `model`. `services` is the group of `add_services`.
[[nodiscard]] std::shared_ptr<hosted_service> declare_service(const group& services,
                                                              std::string name,
                                                              service_definition model);

}  // namespace troupe

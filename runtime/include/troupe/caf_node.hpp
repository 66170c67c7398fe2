#pragma once

// Makes a node a member of a cluster of plain CAF nodes. A program that includes this header links the target
// troupe::bridge. docs/guides/caf-nodes.md is the guide.

#include <troupe/actor_ref.hpp>
#include <troupe/bridge.hpp>
#include <troupe/module.hpp>

#include <map>
#include <string>
#include <variant>

namespace troupe {

/// The section `caf` of the configuration: `settings.of<troupe::caf_settings>()`.
struct caf_settings {
  std::string address = "127.0.0.1";  // of the ports that the program publishes
  // "host:port" of published CAF actors, by names of your choice. The node stays connected to them.
  std::map<std::string, std::string> connect = {};
  // For those of `connect` whose certificates do not list their host.
  std::map<std::string, std::string> certificate_names = {};
  // With these three files in PEM format, all connections have TLS. They are needed beyond loopback.
  std::string certificate_file = {};
  std::string key_file = {};
  std::string ca_file = {};
  duration timeout = std::chrono::seconds(30);  // to connect, and for a node to show that it runs
  duration deadline = std::chrono::minutes(1);  // of requests of CAF actors, which name none
  std::uint32_t message_limit = 16U << 20U;     // in bytes
};

/// The module "caf". `configure` registers types under the names that the other nodes use:
/// `config.add_message_type<order>("order")`. Its `caf_node` is `node.find_module<troupe::caf_node>()`.
[[nodiscard]] module_definition caf_module(
    std::function<void(caf::actor_system_config& config)> configure = {});

namespace bridge {
class node_parts;
}  // namespace bridge

namespace detail {

/// How an actor of Troupe sends to a CAF actor, whatever the types.
struct caf_sender {
  void (*require_types)(const caf::actor_system& system);
  std::size_t (*index_of)(const any_value& request);
  result<caf::message> (*write_request)(const any_value& request);
  any_result (*read_response)(std::size_t index, const caf::message& message);
};

template <class Worker, class Request = typename handler_of<Worker>::request>
struct caf_interface_of
    : std::type_identity<caf_service<Request, typename handler_of<Worker>::response>> {};
template <declares_requests Worker, class... Message>
struct caf_interface_of<Worker, one_of<Message...>>
    : std::type_identity<caf_interface<
          one_of<Message...>, typename handler_of<Worker>::response,
          caf_exchange<Message, typename handler_for<Worker, Message>::response>...>> {};

template <class Worker, class Types = typename caf_interface_of<Worker>::type>
inline constexpr caf_sender caf_sender_for{
    &Types::require_types, &Types::index_of,
    &Types::template write<typename handler_of<Worker>::request>, &Types::read_response};

template <class Values>
struct caf_output;
template <class... Value>
struct caf_output<caf::detail::type_list<Value...>>
    : std::conditional<sizeof...(Value) == 0, caf::output_tuple<void>,
                       caf::output_tuple<Value...>> {};

template <class T>
using caf_values_of = typename caf_codec<T>::values;

/// What can be checked of an interface when the program compiles.
template <class Interface>
struct caf_checks;
template <class Request, class Response, class... Exchange>
struct caf_checks<caf_interface<Request, Response, Exchange...>> {
  template <class Values>
  static constexpr int count =
      (int{std::is_same_v<Values, caf_values_of<typename Exchange::message>>} + ...);
  static constexpr bool is_unambiguous =
      ((count<caf_values_of<typename Exchange::message>> == 1) && ...);

  template <class Input, class Output>
  static constexpr bool handles =
      ((std::is_same_v<Input, caf_values_of<typename Exchange::message>> &&
        std::is_same_v<Output,
                       typename caf_output<caf_values_of<typename Exchange::response>>::type>) ||
       ...);

  template <bool TakesKey, class... Input, class... Output>
  static constexpr bool implements(
      caf::detail::type_list<caf::typed_mpi<Input, Output>...> /*all*/) {
    return (handles<std::conditional_t<TakesKey, caf::detail::tl_tail_t<Input>, Input>, Output> &&
            ...);
  }
  template <bool TakesKey>
  static constexpr bool implements(caf::none_t /*any*/) {
    return true;
  }

  template <class... Input, class... Output>
  static constexpr bool is_part_of(
      caf::detail::type_list<caf::typed_mpi<Input, Output>...> /*all*/) {
    return (int{handles<Input, Output>} + ...) == sizeof...(Exchange);
  }
  static constexpr bool is_part_of(caf::none_t /*any*/) { return true; }
};

template <class Handle, class Types, bool TakesKey = false, class Service>
[[nodiscard]] caf_target checked_caf_target(const Service& target) {
  static_assert(caf_checks<Types>::is_unambiguous,
                "two messages of this class have the same types in CAF: give each an `inspect`, or "
                "begin each with an atom");
  static_assert(caf_checks<Types>::template implements<TakesKey>(typename Handle::signatures()),
                "the typed handle has a message or a response that this actor does not");
  return {target.client(), target.attributes(), &Types::receiver, TakesKey};
}

template <class Handle, class Request, class Response>
[[nodiscard]] caf_target caf_target_of(const service<Request, Response>& target) {
  return checked_caf_target<Handle, caf_service<Request, Response>>(target);
}
template <class Handle, class Worker>
[[nodiscard]] caf_target caf_target_of(const actor_ref<Worker>& target) {
  return checked_caf_target<Handle, typename caf_interface_of<Worker>::type>(target.as_service());
}
template <class Handle, class Worker>
[[nodiscard]] caf_target caf_target_of(const keyed_service<Worker>& target) {
  return checked_caf_target<Handle, typename caf_interface_of<Worker>::type, true>(
      target.as_service());
}

template <class T>
concept caf_handle = requires { typename T::signatures; };

}  // namespace detail

/// The node as a CAF node. Its actor system is that of `actor_system_of(node)`.
///
///   troupe::node node(settings, {troupe::caf_module(register_types)});
///   const troupe::caf_node caf = node.find_module<troupe::caf_node>();
///   caf.publish(node.add<pricing>("pricing"), 7100);
///   troupe::actor_ref<tax_office> taxes = caf.actor<tax_office>("taxes");  // of `caf.connect`
///
/// Messages have the forms that `caf_bridge` describes. The functions throw std::invalid_argument for a type that is not
/// registered, and for a name that `caf.connect` lacks.
///
/// In a simulation, in a worker process and after the node has stopped, it opens no port, its CAF handles are null, and
/// messages to its actors get `unavailable`. Copies stand for the same node. Thread-safe, and only `unpublish` blocks.
class caf_node {
 public:
  /// The name of a group of this node, "name@peer" for one that a peer of `caf.connect` publishes with its groups, or a handle.
  using group_name = std::variant<std::string, caf::group>;

  /// Stands for no node, to assign to later.
  caf_node() = default;

  /// A `service`, an `actor_ref` or a `keyed_service` as a CAF actor. The messages to a `keyed_service` begin with their
  /// key, a `std::string` or an integer. A typed `Handle` that the target does not implement is a compile error.
  ///
  /// The CAF actor ends with a spawned actor, and else when its service is removed. Until then each copy of the target, and
  /// each handle of the same key, gives the same one. Throws std::length_error if 1,000,000 exist.
  template <class Handle = caf::actor, class Target>
  [[nodiscard]] Handle handle_of(const Target& target) const {
    return caf::actor_cast<Handle>(address_for<Handle>(target));
  }

  /// Publishes what `handle_of` takes, or a CAF handle, for `remote_actor<Handle>(host, port)`. Returns the port; 0 takes a
  /// free one. Throws std::runtime_error if it cannot be opened.
  template <class Handle = caf::actor, class Target>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers name the port
  std::uint16_t publish(const Target& target, std::uint16_t port) const {
    using published =
        std::conditional_t<detail::caf_handle<Target> && std::is_same_v<Handle, caf::actor>, Target,
                           Handle>;
    return publish_address(
        address_for<Handle>(target),
        [](const caf::actor_system& system) { return system.message_types<published>(); }, port);
  }
  /// Likewise the groups of this node, for `remote_group(name, host, port)`.
  // NOLINTNEXTLINE(modernize-use-nodiscard): likewise
  std::uint16_t publish_groups(std::uint16_t port) const;
  /// Closes a port, and keeps its connections. Throws std::invalid_argument if it is not published.
  void unpublish(std::uint16_t port) const;

  /// The CAF actor that `caf.connect` lists under this name. The handle stays valid over restarts of that. `Worker` declares
  /// its messages and responses as for an actor of Troupe; its operators need no definitions.
  ///
  /// A message gets `unavailable` while there is no connection, and none is sent twice. `stop` and `link` get `bad_input`.
  template <class Worker>
  [[nodiscard]] actor_ref<Worker> actor(const std::string& name) const {
    return actor_ref<Worker>(client_of_peer(name, detail::caf_sender_for<Worker>));
  }
  /// The same for any CAF handle of this node's actor system, such as one from a message.
  template <class Worker, detail::caf_handle Handle>
  [[nodiscard]] actor_ref<Worker> actor(const Handle& handle) const {
    static_assert(detail::caf_checks<typename detail::caf_interface_of<Worker>::type>::is_part_of(
                      typename Handle::signatures()),
                  "this class has a message or a response that the typed handle does not");
    return actor_ref<Worker>(
        client_of_actor(caf::actor_cast<caf::actor>(handle), detail::caf_sender_for<Worker>));
  }
  /// For the CAF actors of this node: a handle that passes its messages to the actor of this name. It never ends, and
  /// requests get an error while there is no connection.
  template <class Handle = caf::actor>
  [[nodiscard]] Handle remote_actor(const std::string& name) const {
    return caf::actor_cast<Handle>(address_of_peer(name));
  }

  /// Sends go to all members of the group, and calls get `bad_input`.
  template <class Worker>
  [[nodiscard]] actor_ref<Worker> group(const group_name& name) const {
    return actor_ref<Worker>(client_of_group(name, detail::caf_sender_for<Worker>));
  }
  /// What `publish` takes gets the messages of the group, until it ends. A group with a name is joined again after a loss.
  template <class Target>
  void subscribe(const group_name& name, const Target& member) const {
    set_membership(name, address_for<caf::actor>(member), true);
  }
  template <class Target>
  void unsubscribe(const group_name& name, const Target& member) const {
    set_membership(name, address_for<caf::actor>(member), false);
  }

 protected:
  explicit caf_node(std::shared_ptr<bridge::node_parts> parts) : parts_(std::move(parts)) {}

 private:
  using client = std::shared_ptr<detail::service_client>;
  using signatures_of = std::set<std::string> (*)(const caf::actor_system&);

  template <class Handle, class Target>
  [[nodiscard]] caf::strong_actor_ptr address_for(const Target& target) const {
    if constexpr (detail::caf_handle<Target>) {
      return caf::actor_cast<caf::strong_actor_ptr>(target);
    } else {
      return address_of_target(detail::caf_target_of<Handle>(target));
    }
  }

  [[nodiscard]] caf::strong_actor_ptr address_of_target(detail::caf_target target) const;
  [[nodiscard]] caf::strong_actor_ptr address_of_peer(const std::string& name) const;
  [[nodiscard]] std::uint16_t publish_address(const caf::strong_actor_ptr& target,
                                              signatures_of signatures, std::uint16_t port) const;
  [[nodiscard]] client client_of_peer(const std::string& name,
                                      const detail::caf_sender& types) const;
  [[nodiscard]] client client_of_actor(const caf::actor& handle,
                                       const detail::caf_sender& types) const;
  [[nodiscard]] client client_of_group(const group_name& name,
                                       const detail::caf_sender& types) const;
  void set_membership(const group_name& name, const caf::strong_actor_ptr& member,
                      bool joins) const;

  std::shared_ptr<bridge::node_parts> parts_;
};

}  // namespace troupe

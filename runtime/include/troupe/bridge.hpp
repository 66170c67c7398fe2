#pragma once

// Connects services with plain CAF nodes, over CAF's protocol BASP. A program that includes this
// header links the target troupe::bridge. docs/guides/caf-bridge.md is the guide.

#include <troupe/caf.hpp>
#include <troupe/support/private_text.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <variant>

namespace troupe {

struct bridge_options {
  // Registers types under the names that the other nodes use: `config.add_message_type<order>("order")`.
  std::function<void(caf::actor_system_config& config)> configure = {};
  // With these three files in PEM format, all connections have TLS. They are needed beyond loopback.
  std::string certificate_file = {};
  std::string key_file = {};
  std::string ca_file = {};
  // For an attempt to connect, and for a host to acknowledge what was sent to it. 1 ms to 1 h.
  duration timeout = std::chrono::seconds(5);
  // After a failed attempt to connect, calls get `unavailable` at once for this long. 0 to 1 h.
  duration reconnect_pause = std::chrono::milliseconds(100);
  // A node that sends a larger message loses its connection. At least 1024.
  std::uint32_t message_limit_bytes = 16U << 20U;
};

struct bridge_address {
  std::string host = "127.0.0.1";  // an IP address; with TLS also a DNS name
  std::uint16_t port = 0;          // for `publish`, 0 takes a free one
  // For `add_remote`: the name that the certificate of the other node must have. Empty: `host`.
  std::string certificate_name = {};
};

namespace detail {

/// A service whose request and response are messages of CAF. It does not block.
using bridge_callback = std::function<void(result<caf::message>)>;
using bridge_call = std::function<void(caf::message request, duration max_time, bridge_callback)>;

template <class T>
concept sent_as_bytes = serializable<T> && !caf::detail::is_inspectable<caf::serializer, T>::value;

template <class T>
concept converts_to_caf = requires(const T& value) { std::apply(&T::from_caf, value.to_caf()); };

/// The values of the message that stands for a request or a response.
template <class T>
[[nodiscard]] auto caf_values(const T& value) {
  if constexpr (converts_to_caf<T>) {
    return value.to_caf();
  } else if constexpr (sent_as_bytes<T>) {
    return std::tuple<std::string>(serialize(value));
  } else {
    return std::tuple<T>(value);
  }
}
template <class... Values>
[[nodiscard]] std::tuple<Values...> caf_values(const std::tuple<Values...>& values) {
  return values;
}
[[nodiscard]] inline std::tuple<> caf_values(success /*value*/) { return {}; }

/// Throws std::invalid_argument if CAF cannot send the type.
void require_caf_type(const caf::actor_system& system, std::uint16_t number,
                      const std::type_info& type);

[[nodiscard]] error other_caf_types();

/// Converts between a `T` and a message of CAF.
template <class T, class Tuple = decltype(caf_values(std::declval<const T&>()))>
struct caf_codec;

template <class T, class... Values>
struct caf_codec<T, std::tuple<Values...>> {
  using values = caf::detail::type_list<Values...>;

  static void require_types([[maybe_unused]] const caf::actor_system& system) {
    (require_caf_type(system, caf::type_nr<Values>::value, typeid(Values)), ...);
  }

  [[nodiscard]] static result<caf::message> encode(const T& value) {
    try {
      return std::apply([](Values... values) { return caf::make_message(std::move(values)...); },
                        caf_values(value));
    } catch (const std::exception& problem) {
      return error{errc::crashed, "the value cannot be sent: " + as_private(problem.what())};
    } catch (...) {
      return error{errc::crashed, "the value cannot be sent"};
    }
  }

  [[nodiscard]] static bool matches(const caf::message& message) {
    return message.empty() ? sizeof...(Values) == 0 : message.content().match_elements<Values...>();
  }

  [[nodiscard]] static result<T> decode(const caf::message& message) {
    if (!matches(message)) return other_caf_types();
    try {
      return read(message, std::index_sequence_for<Values...>());
    } catch (const std::exception& problem) {  // `from_proto` may throw to reject a message.
      return error{errc::bad_input, as_private(problem.what())};
    } catch (...) {
      return error{errc::bad_input, "the type of the service has rejected the message"};
    }
  }

 private:
  template <std::size_t... Index>
  static result<T> read([[maybe_unused]] const caf::message& message,
                        std::index_sequence<Index...> /*indices*/) {
    if constexpr (converts_to_caf<T>) {
      return T::from_caf(message.get_as<Values>(Index)...);
    } else if constexpr (sizeof...(Values) == 1 && sent_as_bytes<T>) {
      if (auto value = deserialize<T>(message.get_as<std::string>(0))) return *std::move(value);
      return error{errc::bad_input, "the string is no Protobuf message of the service's type"};
    } else {
      return T(message.get_as<Values>(Index)...);
    }
  }
};

struct caf_request {
  any_value content;
  bool has_response = false;  // Its handler returns a value.
};

/// How an actor of Troupe takes the messages of CAF, whatever their types.
struct caf_receiver {
  void (*require_types)(const caf::actor_system& system);
  result<caf_request> (*read_request)(const caf::message& message);
  result<caf::message> (*write_response)(const any_value& response);
};

/// One message of an actor, and its response.
template <class Message, class Response>
struct caf_exchange {
  using message = Message;
  using response = Response;
};

/// The conversions for an actor whose `Request` and `Response` are those of its only exchange, or else `one_of` all.
template <class Request, class Response, class... Exchange>
struct caf_interface {
  static void require_types(const caf::actor_system& system) {
    (caf_codec<typename Exchange::message>::require_types(system), ...);
    (caf_codec<typename Exchange::response>::require_types(system), ...);
  }

  static result<caf_request> read_request(const caf::message& message) {
    constexpr std::array tests{&caf_codec<typename Exchange::message>::matches...};
    constexpr std::array readers{&read<Exchange>...};
    for (std::size_t index = 0; index < tests.size(); ++index) {
      if (tests.at(index)(message)) return readers.at(index)(message);
    }
    return other_caf_types();
  }

  template <class Either>
  static result<caf::message> write(const any_value& content) {
    const auto encode = []<class T>(const T& value) { return caf_codec<T>::encode(value); };
    const Either& value = *static_cast<const Either*>(content.get());
    if constexpr (is_plain) {
      return encode(value);
    } else {
      return std::visit(encode, value.value);
    }
  }

  /// The position of a request among the exchanges.
  static std::size_t index_of([[maybe_unused]] const any_value& request) {
    if constexpr (is_plain) {
      return 0;
    } else {
      return static_cast<const Request*>(request.get())->value.index();
    }
  }
  static any_result read_response(std::size_t index, const caf::message& message) {
    return std::array{&read_as<Response, typename Exchange::response>...}.at(index)(message);
  }

  static constexpr caf_receiver receiver{&require_types, &read_request, &write<Response>};

 private:
  static constexpr bool is_plain = (std::is_same_v<Request, typename Exchange::message> && ...);

  template <class Either, class T>
  static any_result read_as(const caf::message& message) {
    result<T> value = caf_codec<T>::decode(message);
    if (!value) return std::move(value).error();
    return to_any<Either>(*std::move(value));
  }
  template <class Chosen>
  static result<caf_request> read(const caf::message& message) {
    any_result content = read_as<Request, typename Chosen::message>(message);
    if (!content) return std::move(content).error();
    return caf_request{*std::move(content), !std::is_same_v<typename Chosen::response, success>};
  }
};

template <class Request, class Response>
using caf_service = caf_interface<Request, Response, caf_exchange<Request, Response>>;

/// An actor of Troupe that gets messages of CAF.
struct caf_target {
  std::shared_ptr<service_client> client;
  shared_attributes attributes;
  const caf_receiver* types = nullptr;
  bool takes_key = false;  // as the first value of each message
};

}  // namespace detail

/// Lets plain CAF nodes call services, and lets programs call their actors as services.
///
///   troupe::caf_bridge bridge({.configure = register_types});
///   bridge.publish(prices, {.port = 7100});
///   auto taxes = bridge.add_remote<order, double>(node, "taxes", {.port = 7200});
///
/// A request or a response is a message of one value. A `std::tuple` stands for several values and
/// `success` for none. A `serializable` type without CAF's `inspect` is a `std::string` with its Protobuf
/// bytes. A type with `std::tuple<Values...> to_caf() const` and `static T from_caf(Values...)` stands for these values.
///
/// The bridge has an actor system of its own, so other nodes reach no actor of a `node`. It has real
/// sockets, and is not for simulations. Thread-safe, but not for use on the threads of a node.
class caf_bridge {
 public:
  /// Opens no port. Throws std::invalid_argument if an option is invalid or a file cannot be used.
  explicit caf_bridge(const bridge_options& options = bridge_options());
  /// Waits up to `timeout` for room for the sends that it holds, and closes all ports and connections. Open and later calls get `stopping`. The bridge may be
  /// destroyed before or after the nodes of its services.
  ~caf_bridge();
  caf_bridge(const caf_bridge&) = delete;
  caf_bridge& operator=(const caf_bridge&) = delete;

  /// Publishes a service for `middleman().remote_actor<Handle>(host, port)`, and returns the port.
  /// Each request gets `deadline`, because CAF does not send its timeout. Errors arrive as
  /// `to_caf_error` makes them. A message that is no request is passed on like `service::send_when_ready`.
  ///
  /// Throws std::invalid_argument for a type that is not registered or an address beyond loopback
  /// without TLS, and std::runtime_error if the port cannot be opened.
  template <class Handle = caf::actor, class Request, class Response>
  std::uint16_t publish(const service<Request, Response>& target, const bridge_address& address,
                        duration deadline = std::chrono::seconds(1)) {
    using types = detail::caf_service<Request, Response>;
    types::require_types(system());
    return publish_target({target.client(), target.attributes(), &types::receiver},
                          system().message_types<Handle>(), address, deadline);
  }

  /// Adds a service that sends each request to the actor that is published at `address`. The first
  /// call connects, and so does the first one after the connection or the actor has ended. Calls get
  /// `unavailable` if that fails, or if it ends while they are open. No request is sent twice,
  /// unless the options say `idempotent`.
  ///
  /// Throws like `group::add`, and std::invalid_argument like `publish`.
  template <class Request, class Response>
  service<Request, Response> add_remote(group& parent, const std::string& name,
                                        const bridge_address& address,
                                        service_options options = service_options()) {
    detail::caf_service<Request, Response>::require_types(system());
    options.retries.attempts = options.max_attempts();  // also for the items of pipelines
    const auto worker = [call = make_link(address)](const Request& request, call_context& context,
                                                    reply<Response> respond) {
      result<caf::message> message = detail::caf_codec<Request>::encode(request);
      if (!message) return respond(std::move(message).error());
      call(*std::move(message), context.remaining(),
           [respond = std::move(respond)](const result<caf::message>& response) {
             if (!response) return respond(response.error());
             respond(detail::caf_codec<Response>::decode(*response));
           });
    };
    return parent.add_function(name, worker, options);
  }

 private:
  [[nodiscard]] const caf::actor_system& system() const;
  std::uint16_t publish_target(detail::caf_target target, std::set<std::string> signatures,
                               const bridge_address& address, duration deadline);
  [[nodiscard]] detail::bridge_call make_link(const bridge_address& address);

  struct parts;
  std::unique_ptr<parts> parts_;
};

}  // namespace troupe

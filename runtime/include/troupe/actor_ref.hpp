#pragma once

#include <troupe/keyed.hpp>
#include <troupe/requests.hpp>

#include <compare>
#include <functional>
#include <string>
#include <string_view>

// The handles of actors. Programs include <troupe/actors.hpp>.

namespace troupe {

namespace detail {

template <class Worker, class Message>
constexpr bool takes() {
  constexpr bool is_taken = std::is_convertible_v<Message, typename handler_of<Worker>::request>;
  static_assert(is_taken, "this actor does not take a message of this type");
  return is_taken;
}

/// After the error of `takes`, these two keep the compiler from reporting further ones.
template <class Worker, class Message>
typename handler_of<Worker>::request request_for(Message&& message) {
  if constexpr (takes<Worker, std::decay_t<Message>>()) {
    return std::forward<Message>(message);
  } else {
    std::terminate();
  }
}
template <class Worker, class Message, bool = takes<Worker, Message>()>
struct response_to : std::type_identity<success> {};
template <class Worker, class Message>
struct response_to<Worker, Message, true>
    : std::type_identity<typename handler_for<Worker, Message>::response> {};

/// Like `request_for`, but one of several `requests` keeps its type, so that it moves straight into its mailbox.
template <class Worker, class Message>
auto message_for(Message&& message) {
  using request = typename handler_of<Worker>::request;
  if constexpr (requires { requires request::template has<std::decay_t<Message>>; }) {
    return std::forward<Message>(message);
  } else {
    return request_for<Worker>(std::forward<Message>(message));
  }
}

/// A notice for `service_client::watch_key` that is made when its actor has ended.
[[nodiscard]] any_value notice_with_reason(std::function<any_value(const actor_down&)> make,
                                           bool is_actor_down);
// See the functions of `actor_ref`.
[[nodiscard]] std::string address_of_actor(const std::shared_ptr<service_client>& actor);
[[nodiscard]] error link_actors(service_client& first, service_client& second);
[[nodiscard]] error stop_actor(service_client& actor);
/// Throws std::logic_error if the service cannot spawn such an actor.
[[nodiscard]] std::shared_ptr<service_client> spawn_actor(service_client& keys, spawn_order order);
[[nodiscard]] std::strong_ordering compare_actors(const service_client& a, const service_client& b);
[[nodiscard]] std::size_t hash_of_actor(const service_client& actor);

template <class Worker, class... Argument>
[[nodiscard]] std::shared_ptr<any_keyed_worker> construct_spawned(Argument&&... arguments) {
  const auto make = [&](const std::string& /*key*/) -> Worker {
    if constexpr (std::is_constructible_v<Worker, Argument...>) {
      return Worker(std::forward<Argument>(arguments)...);
    } else if constexpr (requires { Worker{std::forward<Argument>(arguments)...}; }) {
      return Worker{std::forward<Argument>(arguments)...};
    } else {
      static_assert(sizeof(Worker) == 0,
                    "this class has no constructor for these arguments of spawn: add one that "
                    "takes them by value or as const&");
      std::terminate();
    }
  };
  return make_transient<typed_keyed_worker<Worker, false>>(make, std::string());
}

template <class First = void, class... Rest>
inline constexpr bool is_first_a_context = std::is_same_v<std::remove_cvref_t<First>, call_context>;

}  // namespace detail

/// The handle of one actor of the class `Worker`: a key, or a service. Its functions are those of `service`, for each
/// message that the class takes, with the response type of its handler.
///
/// It may travel in messages within its node, and beyond that as its `address()`. `Worker` need only be declared where it is a member. It names its
/// actor, and does not keep it alive. Handles of the same actor are equal, and have `<` and `std::hash`. Thread-safe.
template <class Worker>
class actor_ref {
 public:
  /// A handle of no actor. Its messages get `unavailable`.
  actor_ref() : client_(detail::missing_service()) {}
  explicit actor_ref(std::shared_ptr<detail::service_client> client) : client_(std::move(client)) {}
  template <class Request, class Response>
  // NOLINTNEXTLINE(google-explicit-constructor): `add` returns a `service` for a class with one handler
  actor_ref(const service<Request, Response>& handle)
      : client_(handle.client()), attributes_(handle.attributes()) {
    static_assert(std::is_same_v<service<Request, Response>, detail::service_of<Worker>>,
                  "the service has other types than this actor");
  }

  template <class Message>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error send(Message&& message) const {
    auto sent = detail::message_for<Worker>(std::forward<Message>(message));
    return detail::post_message<typename detail::handler_of<Worker>::request>(*client_, sent,
                                                                              attributes_);
  }
  template <class Message>
  [[nodiscard]] error send_when_ready(Message&& message, time_limit max_time) const {
    auto request = detail::request_for<Worker>(std::forward<Message>(message));
    return detail::post_when_ready({client_, detail::to_message(std::move(request)), attributes_},
                                   max_time.value);
  }
  template <class Message>
  task<success> send_when_ready(Message&& message) const {
    return detail::posting_task<typename detail::handler_of<Worker>::request>(
        client_, detail::message_for<Worker>(std::forward<Message>(message)), attributes_);
  }

  /// For `co_await`.
  template <class Message>
  auto call(Message&& message) const {
    using responses = typename detail::handler_of<Worker>::response;
    return detail::call_task<response<Message>, responses>(
        client_, detail::request_for<Worker>(std::forward<Message>(message)), attributes_);
  }
  /// Blocks. `limit` is a time or a `call_context`.
  template <class Message, class Limit>
  [[nodiscard]] auto call(Message&& message, const Limit& limit) const {
    return detail::chosen<response<Message>>(
        as_service().call(detail::request_for<Worker>(std::forward<Message>(message)), limit));
  }
  /// Does not block. `done` gets the `result`.
  template <class Message, class Limit, class Done>
  void call(Message&& message, const Limit& limit, Done done) const {
    using responses = result<typename detail::handler_of<Worker>::response>;
    as_service().call(detail::request_for<Worker>(std::forward<Message>(message)), limit,
                      [done = std::move(done)](responses all) mutable {
                        done(detail::chosen<response<Message>>(std::move(all)));
                      });
  }

  /// A `monitor` with a fixed message: `watcher` gets `notice` once, when this actor ends, or if it is a named key, loses its
  /// state. A move is no end. Returns `bad_input` unless this is a spawned actor or a key in memory. See docs/guides/actors.md.
  template <class Watcher, class Notice>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error watch(const actor_ref<Watcher>& watcher, Notice&& notice) const {
    return client_->watch_key(
        watcher.client(),
        detail::to_any(detail::request_for<Watcher>(std::forward<Notice>(notice))));
  }
  /// Like `watch`, but the notice is an `actor_down`, or what `make_notice` returns for that on any thread
  /// of the node. If the watch may cross nodes, `make_notice` is called at once for each reason, without a problem.
  template <class Watcher, class Make = std::identity>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error monitor(const actor_ref<Watcher>& watcher, Make make_notice = {}) const {
    auto make = [make_notice = std::move(make_notice)](const actor_down& down) {
      return detail::to_any(detail::request_for<Watcher>(make_notice(down)));
    };
    return client_->watch_key(
        watcher.client(),
        detail::notice_with_reason(std::move(make), std::is_same_v<Make, std::identity>));
  }
  /// Cancels what `watch` and `monitor` have begun for this watcher. If that is a key that stays on its node, it then gets
  /// none of their notices, also of those that are in its mailbox.
  template <class Watcher>
  void unwatch(const actor_ref<Watcher>& watcher) const {
    client_->unwatch_key(watcher.client());
  }
  /// If one of the two actors ends for another reason than `finished`, the other one ends too. Returns `bad_input` unless
  /// both are of `group::add_keyed` or `add_spawned`.
  template <class Other>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error link(const actor_ref<Other>& other) const {
    return detail::link_actors(*client_, *other.client());
  }
  /// Ends the actor ahead of the messages that wait for it, and does not wait for that. Returns `bad_input` like `link`.
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error stop() const { return detail::stop_actor(*client_); }

  /// Returns a handle whose calls carry the attributes, as `service::with_attributes` does.
  [[nodiscard]] actor_ref with_attributes(call_attributes attributes) const {
    return as_service().with_attributes(std::move(attributes));
  }
  /// For pipelines, topics and loads. With `requests`, both of its types are a `one_of`.
  [[nodiscard]] auto as_service() const { return detail::service_of<Worker>(client_, attributes_); }
  /// It is empty for a service without keys.
  [[nodiscard]] std::string key() const { return std::string(client_->key_name()); }
  /// A text of ASCII characters for messages and saved states, of which `actor_at` makes a handle again on any member of
  /// the cluster. It is empty for a handle of no actor. Later releases can read it.
  [[nodiscard]] std::string address() const { return detail::address_of_actor(client_); }
  [[nodiscard]] const std::shared_ptr<detail::service_client>& client() const noexcept {
    return client_;
  }

 private:
  template <class>
  friend class keyed_service;

  template <class Message>
  using response = typename detail::response_to<Worker, std::decay_t<Message>>::type;

  template <class Message>
  static detail::any_value content(Message&& message) {
    return detail::to_any(detail::request_for<Worker>(std::forward<Message>(message)));
  }

  std::shared_ptr<detail::service_client> client_;
  detail::shared_attributes attributes_;
};

namespace detail {
template <class T>
inline constexpr bool is_actor_ref = false;
template <class Worker>
inline constexpr bool is_actor_ref<actor_ref<Worker>> = true;
}  // namespace detail

// These two and `std::hash` are so general that those of a program take precedence.
template <class Handle>
  requires detail::is_actor_ref<Handle>
[[nodiscard]] bool operator==(const Handle& a, const Handle& b) {
  return std::is_eq(detail::compare_actors(*a.client(), *b.client()));
}
template <class Handle>
  requires detail::is_actor_ref<Handle>
[[nodiscard]] std::strong_ordering operator<=>(const Handle& a, const Handle& b) {
  return detail::compare_actors(*a.client(), *b.client());
}

/// The actors of one service. `add_keyed` and `add_spawned` return it. It may travel in messages within its node. Thread-safe.
template <class Worker>
class keyed_service {
 public:
  keyed_service() = default;
  explicit keyed_service(std::shared_ptr<detail::service_client> client)
      : all_(std::move(client)) {}
  template <class Request, class Response>
  // NOLINTNEXTLINE(google-explicit-constructor): a cluster returns a `cluster_service` for a class with one handler
  keyed_service(const service<Request, Response>& handle) : all_(handle) {}

  /// A key has 1 to 512 bytes. Its actor begins with its first message.
  [[nodiscard]] actor_ref<Worker> for_key(std::string key) const { return find(std::move(key)); }
  /// A named key whose name was never used.
  [[nodiscard]] actor_ref<Worker> new_key() const { return find(std::nullopt); }
  /// Constructs an actor with one life on the calling thread, as a child of the key whose handler or hook has the context.
  /// It keeps copies of the arguments for its restarts. If it cannot begin, such as beyond `max_keys`, the handle is that of an
  /// actor that has ended. Throws std::logic_error for a service of a cluster, and if the context is not of a key in memory.
  template <class... Argument>
  // NOLINTNEXTLINE(modernize-use-nodiscard): its start hook may do all its work
  actor_ref<Worker> spawn(const call_context& parent, Argument&&... arguments) const {
    return spawn_under(&parent, std::forward<Argument>(arguments)...);
  }
  /// The same without a parent.
  template <class... Argument>
    requires(!detail::is_first_a_context<Argument...>)
  // NOLINTNEXTLINE(modernize-use-nodiscard): likewise
  actor_ref<Worker> spawn(Argument&&... arguments) const {
    return spawn_under(nullptr, std::forward<Argument>(arguments)...);
  }
  /// For routes of HTTP and gRPC, which pass the key as the routing key.
  [[nodiscard]] auto as_service() const { return all_.as_service(); }

 private:
  [[nodiscard]] actor_ref<Worker> find(std::optional<std::string>&& key) const {
    auto client = all_.client()->client_of_key(std::move(key));
    return handle_of(client ? std::move(client) : detail::missing_service());
  }
  [[nodiscard]] actor_ref<Worker> handle_of(std::shared_ptr<detail::service_client> client) const {
    actor_ref<Worker> handle(std::move(client));
    handle.attributes_ = all_.attributes_;
    return handle;
  }
  template <class... Argument>
  [[nodiscard]] actor_ref<Worker> spawn_under(const call_context* parent,
                                              Argument&&... arguments) const {
    static_assert(!keyed_worker<Worker>,
                  "a spawned actor saves no state: remove `save` and `restore`, or use new_key()");
    const auto start = [&](auto make) {
      return handle_of(
          detail::spawn_actor(*all_.client(), {&typeid(Worker), std::move(make), parent}));
    };
    constexpr failure_policy policy = detail::declared_policy<Worker>().value_or(failure_policy());
    if constexpr (policy.action != failure_action::restart) {
      return start(
          [&] { return detail::construct_spawned<Worker>(std::forward<Argument>(arguments)...); });
    } else if constexpr ((detail::is_copyable<std::decay_t<Argument>>() && ...)) {
      return start([... kept = std::forward<Argument>(arguments)] {
        return detail::construct_spawned<Worker>(kept...);
      });
    } else {
      static_assert(sizeof(Worker) == 0,
                    "a restart needs copies of the arguments of spawn: send this one as a message, "
                    "or let `on_failure` of the class end the actor");
      return {};
    }
  }

  actor_ref<Worker> all_;
};

namespace detail {

enum class own_handle : std::uint8_t { actor, keys };

/// Throws std::logic_error if the worker of the context has other types, or no such handle.
[[nodiscard]] std::shared_ptr<service_client> own_client(const call_context& context,
                                                         own_handle wanted,
                                                         const std::type_info& request,
                                                         const std::type_info& response);
template <class Worker>
[[nodiscard]] std::shared_ptr<service_client> own_client(const call_context& context,
                                                         own_handle wanted) {
  return own_client(context, wanted, typeid(typename handler_of<Worker>::request),
                    typeid(typename handler_of<Worker>::response));
}

/// See `keys_of`.
[[nodiscard]] std::shared_ptr<service_client> client_by_name(const call_context& context,
                                                             std::string_view name,
                                                             const std::type_info& request,
                                                             const std::type_info& response);

using found_client = result<std::shared_ptr<service_client>>;
/// See `actor_at`.
[[nodiscard]] found_client client_at(const call_context& context, std::string_view address,
                                     const service_codecs& codecs);
template <class Worker>
[[nodiscard]] result<actor_ref<Worker>> as_actor(found_client found) {
  if (!found) return std::move(found).error();
  return actor_ref<Worker>(*std::move(found));
}

}  // namespace detail

/// The handle of the key or the service that handles this request. Throws std::logic_error if it has other types.
template <class Worker>
[[nodiscard]] actor_ref<Worker> this_actor(const call_context& context) {
  return actor_ref<Worker>(detail::own_client<Worker>(context, detail::own_handle::actor));
}

/// Likewise all keys of its service.
template <class Worker>
[[nodiscard]] keyed_service<Worker> this_service(const call_context& context) {
  return keyed_service<Worker>(detail::own_client<Worker>(context, detail::own_handle::keys));
}

/// The actors of another service of this node, so that two classes can reach each other. One in a group has a name like
/// "shop/carts". Throws std::invalid_argument if no such service was added, or if it has other types.
template <class Worker>
[[nodiscard]] keyed_service<Worker> keys_of(const call_context& context, std::string_view name) {
  using handler = detail::handler_of<Worker>;
  return keyed_service<Worker>(detail::client_by_name(
      context, name, typeid(typename handler::request), typeid(typename handler::response)));
}

/// The handle of which `address` is the `actor_ref::address`. Returns `bad_input` if the text is no address, or if this node
/// knows that the actor has another class or cannot be reached from here. Otherwise the messages get such errors.
template <class Worker>
[[nodiscard]] result<actor_ref<Worker>> actor_at(const call_context& context,
                                                 std::string_view address) {
  return detail::as_actor<Worker>(
      detail::client_at(context, address, detail::codecs_of<detail::service_of<Worker>>()));
}

/// The timers of `key_context`, for which a message that the class does not take is a compile error.
template <class Worker>
class actor_timers {
 public:
  explicit actor_timers(const call_context& context) : key_(context) {}

  template <class Message>
  void set_timer(const std::string& name, time_limit delay, Message&& message) const {
    add(name, delay, std::forward<Message>(message), false);
  }
  /// For a time of `call_context::wall_time`.
  template <class Message>
  void set_timer(const std::string& name, wall_time_point due, Message&& message) const {
    add(name, key_.time_until(due), std::forward<Message>(message), false);
  }
  /// It rings after each period, until it is cancelled or replaced. Periods that the actor has missed are left out.
  /// Throws std::invalid_argument unless `period` is above 0.
  template <class Message>
  void repeat_timer(const std::string& name, time_limit period, Message&& message) const {
    if constexpr (detail::takes<Worker, std::decay_t<Message>>()) {
      static_assert(!takes_over<std::decay_t<Message>>(),
                    "a repeating timer keeps its message: let the handler take it as const&");
    }
    add(name, period, std::forward<Message>(message), true);
  }
  void cancel_timer(const std::string& name) const { key_.cancel_timer(name); }

 private:
  using request = typename detail::handler_of<Worker>::request;

  template <class Message>
  static constexpr bool takes_over() {
    if constexpr (std::is_same_v<Message, request>) {
      return detail::handler_of<Worker>::takes_over;
    } else {
      return detail::handler_for<Worker, Message>::takes_over;
    }
  }
  template <class Message>
  void add(const std::string& name, time_limit delay, Message&& message, bool repeats) const {
    key_.add_timer(name, delay.value, typeid(request),
                   detail::to_any(detail::request_for<Worker>(std::forward<Message>(message))),
                   repeats);
  }

  key_context key_;
};

/// Throws std::logic_error if the worker is not keyed.
template <class Worker>
[[nodiscard]] actor_timers<Worker> timers_of(const call_context& context) {
  return actor_timers<Worker>(context);
}

}  // namespace troupe

template <class Handle>
  requires troupe::detail::is_actor_ref<Handle>
struct std::hash<Handle> {
  [[nodiscard]] std::size_t operator()(const Handle& handle) const {
    return troupe::detail::hash_of_actor(*handle.client());
  }
};

#pragma once

#include <troupe/requests.hpp>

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

/// Takes the response to one message out of the `one_of` of all responses.
template <class Response, class Responses>
[[nodiscard]] result<Response> chosen(result<Responses>&& all) {
  if constexpr (std::is_same_v<Response, Responses>) {
    return std::move(all);
  } else {
    if (!all) return std::move(all).error();
    if constexpr (requires { requires Responses::template has<Response>; }) {
      if (auto* const response = std::get_if<Response>(&all->value)) return std::move(*response);
    }
    return error{errc::bad_input, "the actor has another type of response for this message"};
  }
}

template <class Response, class Responses>
task<Response> choosing_task(planned_call call) {
  co_return chosen<Response>(typed<Responses>(co_await awaited_call(call)));
}

}  // namespace detail

/// The handle of one actor of the class `Worker`: a key, or a service. Its functions are those of `service`, for each
/// message that the class takes, with the response type of its handler.
///
/// It may travel in messages within its node, and `Worker` need only be declared where it is a member. It names its
/// actor, and does not keep it alive. Thread-safe.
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
    auto request = detail::request_for<Worker>(std::forward<Message>(message));
    return detail::post_message(*client_, request, attributes_);
  }
  template <class Message>
  [[nodiscard]] error send_when_ready(Message&& message, time_limit max_time) const {
    return detail::post_when_ready(plan(std::forward<Message>(message)), max_time.value);
  }
  template <class Message>
  task<success> send_when_ready(Message&& message) const {
    detail::check_awaited_temporary<Message>();
    return detail::posting_task(
        client_, detail::request_for<Worker>(std::forward<Message>(message)), attributes_);
  }

  /// For `co_await`.
  template <class Message>
  auto call(Message&& message) const {
    detail::check_awaited_temporary<Message>();
    auto out =
        detail::choosing_task<response<Message>, typename detail::handler_of<Worker>::response>(
            plan(std::forward<Message>(message)));
    out.frame()->is_call = true;
    return out;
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

  /// `watcher` gets `notice` once, when this key is erased or loses its state. Returns `bad_input` unless this is a key
  /// in the memory of this node. See docs/guides/actors.md.
  template <class Watcher, class Notice>
  // NOLINTNEXTLINE(modernize-use-nodiscard): most callers can do nothing about the error
  error watch(const actor_ref<Watcher>& watcher, Notice&& notice) const {
    return client_->watch_key(
        watcher.client(),
        detail::to_any(detail::request_for<Watcher>(std::forward<Notice>(notice))));
  }

  /// The attributes are a variable, which GCC 12 needs in `co_await`, or else keep the new handle in one.
  [[nodiscard]] actor_ref with_attributes(call_attributes attributes) const {
    return as_service().with_attributes(std::move(attributes));
  }
  /// For pipelines, topics and loads. With `requests`, both of its types are a `one_of`.
  [[nodiscard]] auto as_service() const { return detail::service_of<Worker>(client_, attributes_); }
  /// It is empty for a service without keys.
  [[nodiscard]] std::string key() const { return std::string(client_->key_name()); }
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
  template <class Message>
  [[nodiscard]] detail::planned_call plan(Message&& message) const {
    return {client_, content(std::forward<Message>(message)), attributes_};
  }

  std::shared_ptr<detail::service_client> client_;
  detail::shared_attributes attributes_;
};

/// The keys of one service. `add_keyed` returns it. It may travel in messages within its node. Thread-safe.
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
  /// A key that was never used, such as for a child.
  [[nodiscard]] actor_ref<Worker> new_key() const { return find(std::nullopt); }
  /// For routes of HTTP and gRPC, which pass the key as the routing key.
  [[nodiscard]] auto as_service() const { return all_.as_service(); }

 private:
  [[nodiscard]] actor_ref<Worker> find(std::optional<std::string>&& key) const {
    auto client = all_.client()->client_of_key(std::move(key));
    actor_ref<Worker> found(client ? std::move(client) : detail::missing_service());
    found.attributes_ = all_.attributes_;
    return found;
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

}  // namespace troupe

#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/message_size.hpp>
#include <troupe/result.hpp>
#include <troupe/task.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <new>
#include <optional>
#include <string_view>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace troupe {

namespace detail {

/// A request on its way to a service.
struct outgoing_request {
  any_value content;
  time_point deadline;
  // Of the request that caused this one. If they are empty, the node generates them.
  request_id id = {};
  trace_id trace = {};
  shared_attributes attributes = {};
  time_point sent = {};  // if the caller has just read the clock
  bool is_item = false;  // see `routed_call::is_item`, which the origin of an item also sets
  call_origin origin = {};
};

/// What `service_client::post` does with a message that it cannot deliver.
enum class send_mode : std::uint8_t {
  plain,    // It counts as lost.
  if_room,  // Beyond half of the bound it gets `overloaded`, and does not count, since its sender waits.
  if_alive  // Like `plain`, but it begins no key.
};

/// What the runtime can do with a request whose type it does not know. The sender may have only the message within it.
struct value_operations {
  void destroy(void* value) const noexcept {
    if (destructor != nullptr) destructor(value);
  }

  std::size_t bytes;
  void (*move)(void* sent, void* storage) noexcept;
  void (*move_back)(void* value, void* sent) noexcept;  // and destroys the value
  void (*destructor)(void* value) noexcept;             // null if it has nothing to do
  any_value (*share)(void* value);                      // moves it too
  std::size_t (*size)(const void* value);               // see `held_bytes`; null if it is unknown
};

template <class T>
constexpr auto size_function() -> std::size_t (*)(const void*) {
  if constexpr (has_known_size<T>) {
    return [](const void* value) { return held_bytes(*static_cast<const T*>(value)); };
  } else {
    return nullptr;
  }
}

/// Returns the message, marked with its size if that is large. `size` may be null.
[[nodiscard]] any_value with_size(any_value&& message, std::size_t (*size)(const void*));

/// The content of a send.
template <class T>
[[nodiscard]] any_value to_message(T message) {
  return with_size(to_any(std::move(message)), size_function<T>());
}

template <class T>
void destroy_value(void* value) noexcept {
  std::destroy_at(static_cast<T*>(value));
}
template <class T>
[[nodiscard]] any_value share_value(void* value) {
  return make_transient<T>(std::move(*static_cast<T*>(value)));
}

/// The `Part` that a value is, or that it has as a `one_of`. Null if it has another.
template <class Part, class Whole>
[[nodiscard]] Part* part_in(void* value) noexcept {
  if constexpr (std::is_same_v<Part, Whole>) {
    return static_cast<Part*>(value);
  } else if constexpr (requires { requires Whole::template has<Part>; }) {
    return std::get_if<Part>(&static_cast<Whole*>(value)->value);
  } else {
    return nullptr;
  }
}

/// `Sent` is `T`, or one of its messages.
template <class T, class Sent = T>
inline constexpr value_operations operations_of{
    .bytes = sizeof(T),
    .move = [](void* sent,
               void* storage) noexcept { ::new (storage) T(std::move(*static_cast<Sent*>(sent))); },
    .move_back =
        [](void* value, void* sent) noexcept {
          destroy_value<Sent>(sent);
          ::new (sent) Sent(std::move(*part_in<Sent, T>(value)));
          destroy_value<T>(value);
        },
    .destructor = std::is_trivially_destructible_v<Sent> ? nullptr : &destroy_value<T>,
    .share = &share_value<T>,
    .size = has_known_size<Sent> ? size_function<T>() : nullptr};

template <class T>
concept moves_into_message =
    std::is_nothrow_move_constructible_v<T> && alignof(T) <= alignof(std::max_align_t);

class entity_cell;
struct spawn_order;

/// Tells the clients of one service from all others.
struct service_address {
  std::string_view name;         // It is valid as long as its client.
  const void* node = nullptr;    // null for a service of a cluster
  std::string_view member = {};  // of a cluster, if the actors of the service stay on that one
};

/// Sends requests to one service. It stays valid over restarts, and after the service was removed
/// or the node was destroyed. Thread-safe.
class service_client : public interface {
 public:
  [[nodiscard]] virtual time_point now() const = 0;
  /// Calls `done` exactly once, at the latest shortly after the deadline.
  virtual void send(outgoing_request request, std::move_only_function<void(any_result)> done) = 0;
  /// Blocks until the response is there.
  [[nodiscard]] virtual any_result call(outgoing_request request) = 0;
  /// Counts a request as failed that the node has rejected before it reached the service.
  virtual void count_rejection() = 0;
  /// See `service::invalidate`. Null stands for all requests.
  [[nodiscard]] virtual error invalidate(const any_value& /*request*/) {
    return {errc::bad_input, "the service has no cache on this node"};
  }
  /// See `service::send`. The client chooses the deadline, the ids and the origin.
  [[nodiscard]] virtual error post(any_value&& /*message*/, const shared_attributes& /*attributes*/,
                                   send_mode /*mode*/) {
    return not_run({errc::unavailable, "this handle takes no sends: call its service instead"});
  }
  /// Like `post`, and moves from the message. The client of a key puts it into the mailbox without an `any_value`.
  [[nodiscard]] virtual error post_moved(void* message, const value_operations& operations,
                                         const shared_attributes& attributes) {
    return post(with_size(operations.share(message), operations.size), attributes,
                send_mode::plain);
  }
  /// Like `post_moved` without attributes, for the usual case. After false, `sent` has its value, and one of those two must decide.
  [[nodiscard]] virtual bool try_post(void* /*sent*/, const value_operations& /*operations*/,
                                      bool /*sender_waits*/) {
    return false;
  }
  /// The client of one key of the service, or null if it has none. `nullopt` asks for a key that was never used.
  [[nodiscard]] virtual std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& /*key*/) const {
    return nullptr;
  }
  /// A client that takes the key of each call from its routing key, unless this one has a key. That is not the default,
  /// because nested calls inherit a routing key that a stranger may have chosen. Null if the service cannot have keys.
  [[nodiscard]] virtual std::shared_ptr<service_client> by_routing_key() const { return nullptr; }
  /// It is empty unless this is the client of a key.
  [[nodiscard]] virtual std::string_view key_name() const { return {}; }
  /// Sends a call for which `frame` waits, and resumes that with the response. It leaves `wait` null to leave it to `send`.
  virtual void send_awaited(planned_call& /*call*/, task_frame& /*frame*/,
                            std::shared_ptr<suspension::state>& /*wait*/) {}
  /// See `actor_ref::watch`.
  [[nodiscard]] virtual error watch_key(const std::shared_ptr<service_client>& /*watcher*/,
                                        const any_value& /*notice*/) {
    return {errc::bad_input, "only a spawned actor or a key in memory can be watched"};
  }
  virtual void unwatch_key(const std::shared_ptr<service_client>& /*watcher*/) {}
  /// The client for which this one stands at the moment, or null.
  [[nodiscard]] virtual std::shared_ptr<service_client> current() const { return nullptr; }
  /// Null unless this is the client of a key whose service keeps its keys in the memory of this node.
  [[nodiscard]] virtual std::shared_ptr<entity_cell> key_in_memory() { return nullptr; }
  /// See `keyed_service::spawn`. Returns null unless the service has its keys on this node alone.
  [[nodiscard]] virtual std::shared_ptr<service_client> spawn(spawn_order& /*order*/) {
    return nullptr;
  }
  [[nodiscard]] virtual service_address address() const { return {{}, this}; }
};

template <class Request, class Sent>
[[nodiscard, gnu::noinline]] error post_request(service_client& client, Sent& sent,
                                                const shared_attributes& attributes) {
  Request&& request = std::move(sent);  // A message becomes a temporary `one_of`.
  if constexpr (moves_into_message<Request>) {
    return client.post_moved(std::addressof(request), operations_of<Request>, attributes);
  } else {
    return client.post(to_message(std::move(request)), attributes, send_mode::plain);
  }
}

/// Moves from `sent`, which is a `Request` or one of its messages.
template <class Request, class Sent>
[[nodiscard, gnu::always_inline]] inline error post_message(service_client& client, Sent& sent,
                                 const shared_attributes& attributes) {
  if constexpr (moves_into_message<Request>) {
    if (!attributes && client.try_post(std::addressof(sent), operations_of<Request, Sent>, false))
        [[likely]]
      return {};
  }
  return post_request<Request>(client, sent, attributes);
}

template <class Frame>
[[gnu::flatten]] void destroy_frame(task_frame& frame) noexcept {
  Frame* const own = &static_cast<Frame&>(frame);
  std::destroy_at(own);
  spare_allocator<Frame>::deallocate(own, 1);
}

template <class Frame, class... Argument>
[[nodiscard, gnu::always_inline]] inline Frame* make_frame(Argument&&... arguments) {
  constexpr auto free = [](Frame* memory) { spare_allocator<Frame>::deallocate(memory, 1); };
  std::unique_ptr<Frame, decltype(free)> memory(spare_allocator<Frame>::allocate(1));
  std::construct_at(memory.get(), std::forward<Argument>(arguments)...);
  return memory.release();
}

// The two forms of `service::send_when_ready`.
[[nodiscard]] error post_when_ready(const planned_call& message, duration max_time);
task<success> post_task(planned_call message);

/// The frame of a task that is one `send_when_ready`. It needs a coroutine only if it must wait.
template <class Request, class T>
class send_frame final : public task_value<success> {
 public:
  send_frame(const std::shared_ptr<service_client>& client, T&& message,
             const shared_attributes& attributes)
      : client_(client), attributes_(attributes), message_(std::move(message)) {
    steps = &own_steps;
  }

 private:
  static bool begin(task_frame& frame) {
    auto& own = static_cast<send_frame&>(frame);
    if constexpr (moves_into_message<Request>) {
      std::uint32_t& sends_left = frame.context().scope()->sends_until_yield;
      if (!own.attributes_ && sends_left > 0 &&
          own.client_->try_post(std::addressof(own.message_), operations_of<Request, T>, true)) [[likely]] {
        --sends_left;
        own.succeed(success{});
        return true;
      }
    }
    return begin_waiting(own);
  }
  [[gnu::noinline]] static bool begin_waiting(send_frame& own) {
    own.waiting_ = std::move(
        post_task({own.client_, to_message<Request>(std::move(own.message_)), own.attributes_})
            .frame());
    own.waiting_->max_time = own.max_time;
    if (!own.waiting_->start_under(own)) return false;
    finish(own);
    return true;
  }
  static void finish(task_frame& frame) {
    auto& own = static_cast<send_frame&>(frame);
    own.value.emplace(task<success>::take(*own.waiting_));
  }
  static constexpr operations own_steps{&begin, &finish, &destroy_frame<send_frame>};

  const std::shared_ptr<service_client> client_;
  const shared_attributes attributes_;
  T message_;
  owned_frame waiting_;
};

template <class Request, class T>
task<success> posting_task(const std::shared_ptr<service_client>& client, T message,
                           const shared_attributes& attributes) {
  return task<success>(make_frame<send_frame<Request, T>>(client, std::move(message), attributes));
}

/// Answers every call with `unavailable`, at once. It is always the same object.
[[nodiscard]] std::shared_ptr<service_client> missing_service();

/// A year at most, so that a caller may pass `duration::max()`.
[[nodiscard]] inline time_point deadline_after(time_point now, time_limit max_time) {
  return now + std::min<duration>(max_time.value, std::chrono::years(1));
}

/// The standard's containers claim to be copyable whatever they hold. A class of the program that has such a
/// member deletes its copy constructor.
template <class T>
constexpr bool is_copyable() {
  if constexpr (requires {
                  typename T::allocator_type;
                  typename T::value_type;
                }) {
    if constexpr (!std::is_same_v<typename T::value_type, T>)
      return std::is_copy_constructible_v<T> && is_copyable<typename T::value_type>();
  }
  return std::is_copy_constructible_v<T>;
}

template <class Response, class AnyResult = any_result>
[[nodiscard]] result<Response> typed(AnyResult&& response) {
  if (!response) return std::forward<AnyResult>(response).error();
  const auto& value = *static_cast<const Response*>(response->get());
  if constexpr (is_copyable<Response>()) {
    return value;  // Others may read the same response.
  } else {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): no cache takes it, so nobody else has it
    return std::move(const_cast<Response&>(value));
  }
}

/// Takes the response to one message out of the `one_of` of all responses.
template <class Response, class Responses>
[[nodiscard]] result<Response> chosen(result<Responses>&& all) {
  if constexpr (std::is_same_v<Response, Responses>) {
    return std::move(all);
  } else {
    if (!all) return std::move(all).error();
    if (auto* const response = part_in<Response, Responses>(std::addressof(*all)))
      return std::move(*response);
    return error{errc::bad_input, "the actor has another type of response for this message"};
  }
}

/// A call that is part of the request of this context. See `call_context::nested_origin` for `waits`.
[[nodiscard]] inline outgoing_request nested_request(any_value content, const call_context& context,
                                                     const shared_attributes& attributes,
                                                     bool waits) {
  return {.content = std::move(content),
          .deadline = context.deadline(),
          .id = context.id(),
          .trace = context.trace(),
          .attributes = attributes ? merged(attributes, context.nested_attributes())
                                   : context.nested_attributes(),
          .origin = context.nested_origin(waits)};
}

/// The frame of a task that is one call to a service with `Responses`.
template <class Response, class Responses>
class call_frame final : public task_value<Response> {
 public:
  template <class Request>
  call_frame(const std::shared_ptr<service_client>& client, Request&& request,
             const shared_attributes& attributes)
      : wait_(client, std::forward<Request>(request), attributes) {
    this->steps = &own_steps;
  }

 private:
  static bool begin(task_frame& frame) {
    static_cast<call_frame&>(frame).wait_.begin(frame);
    return false;
  }
  static void finish(task_frame& frame) {
    auto& own = static_cast<call_frame&>(frame);
    const std::shared_ptr<suspension::state> wait = own.wait_.end();
    any_result& response = wait->response.value();
    if (wait->owns_response) {
      if (auto* const found = part_in<Response, Responses>(const_cast<void*>(response->get())))
        return own.succeed(std::move(*found));
    }
    own.copy_from(response);
  }
  [[gnu::noinline]] void copy_from(any_result& response) {
    if constexpr (std::is_same_v<Response, Responses> && is_copyable<Response>()) {
      if (response) {
        this->value.emplace(*static_cast<const Response*>(response->get()));
        return;
      }
    }
    this->value.emplace(chosen<Response>(typed<Responses>(std::move(response))));
  }
  static constexpr task_frame::operations own_steps{&begin, &finish, &destroy_frame<call_frame>};

  awaited_call wait_;
};

template <class Response, class Responses = Response, class Request>
task<Response> call_task(const std::shared_ptr<service_client>& client, Request&& request,
                         const shared_attributes& attributes) {
  return task<Response>(make_frame<call_frame<Response, Responses>>(client, std::forward<Request>(request), attributes));
}

}  // namespace detail

/// Calls one service of a node. `node::add` returns it. Copies call the same service.
///
/// Every call gets exactly one response: the value of a worker or its error; `poisoned` if the
/// request crashed its workers; `crashed` if it crashed one and was not tried again, or if its
/// `work_id` threw; `overloaded` or `unavailable` if no worker could take it; `deadline_exceeded`;
/// `cancelled`; what an interceptor decides, such as `rate_limited`;
/// or `stopping` while the node stops. All of these errors but `poisoned` are of the moment: the same
/// request may succeed later, after `retry_after` if that is set.
///
/// Thread-safe. It may outlive the node; calls then get `stopping`.
template <class Request, class Response>
class service {
 public:
  using request_type = Request;
  using response_type = Response;

  /// A handle of no service, to assign to later. Its calls get `unavailable`, on the calling thread.
  service() : client_(detail::missing_service()) {}
  explicit service(std::shared_ptr<detail::service_client> client) : client_(std::move(client)) {}

  service(std::shared_ptr<detail::service_client> client, detail::shared_attributes attributes)
      : client_(std::move(client)), attributes_(std::move(attributes)) {}

  /// Returns a handle whose calls carry a caller, a routing key or a priority, or can be cancelled:
  ///
  ///   prices.with_attributes({.caller = "billing", .routing_key = user}).call(order, 50ms);
  ///
  /// Members that have their defaults are taken from this handle, or else from the `call_context`.
  [[nodiscard]] service with_attributes(call_attributes attributes) const {
    service out(*this);
    out.attributes_ =
        detail::merged(std::make_shared<const call_attributes>(std::move(attributes)), attributes_);
    return out;
  }

  /// Blocks until the response is there, for `max_time` at most. Returns `bad_input` on the threads
  /// that the actors of a node share, because blocking them could stop the node: pass a callback
  /// there.
  [[nodiscard]] result<Response> call(Request request, time_limit max_time) const {
    return detail::typed<Response>(
        client_->call({.content = detail::to_any(std::move(request)),
                       .deadline = detail::deadline_after(client_->now(), max_time),
                       .attributes = attributes_}));
  }

  /// Does not block. `done` is called exactly once, on a thread of the node, and must not block
  /// either. Its exceptions are logged.
  void call(Request request, time_limit max_time,
            std::move_only_function<void(result<Response>)> done) const {
    call<decltype(done)>(std::move(request), max_time, std::move(done));
  }
  /// The same for a lambda, which then needs no wrapper of its own.
  template <class Done>
  requires std::is_class_v<Done> && std::is_invocable_v<Done&, result<Response>>
  void call(Request request, time_limit max_time, Done done) const {
    const time_point now = client_->now();
    start(request, detail::deadline_after(now, max_time), {}, done, now);
  }

  /// Like the second function, for a request that entered the node in another way, for example by an
  /// HTTP route: the call has its deadline and its ids.
  void call(Request request, time_point deadline, const log_context& ids,
            std::move_only_function<void(result<Response>)> done) const {
    start(request, deadline, ids, done);
  }

  /// For workers that are `blocking`: like the first function, with the deadline and the ids of the
  /// request that the worker handles.
  [[nodiscard]] result<Response> call(Request request, const call_context& context) const {
    return detail::typed<Response>(client_->call(part_of(std::move(request), context, true)));
  }

  /// For workers: like the second function, with the deadline and the ids of the request that the
  /// worker handles. `done` is called on the worker, between two requests, so it may use the
  /// worker's members. If the worker has ended, `done` is destroyed without a call.
  void call(Request request, const call_context& context,
            std::move_only_function<void(result<Response>)> done) const {
    auto* const open = context.open_request_key() != 0 ? context.scope()->awaited_calls : nullptr;
    if (open != nullptr) open->fetch_add(1, std::memory_order_relaxed);
    client_->send(
        part_of(std::move(request), context, context.open_request_key() != 0),
        [scope = context.scope(), open, key = context.open_request_key(), keyed = context.key(),
         call = context.as_running(), done = std::move(done)](detail::any_result response) mutable {
          auto finish = [open, keyed, call, done = std::move(done),
                         response = std::move(response)]() mutable {
            if (open != nullptr) open->fetch_sub(1, std::memory_order_relaxed);
            const detail::call_scope running(call);
            if (done && (!keyed || !keyed->is_over)) done(detail::typed<Response>(response));
          };
          // It may travel as a message of CAF, which must be copyable.
          using finisher = decltype(finish);
          scope->post_to(
              key, [](void* posted) { (*static_cast<finisher*>(posted))(); },
              std::make_shared<finisher>(std::move(finish)));
        });
  }

  /// For coroutines: `co_await prices.call(order)` has the deadline, the ids and the attributes of the
  /// request that the task handles.
  task<Response> call(const Request& request) const& { return task_of(request); }
  task<Response> call(Request&& request) const& { return task_of(std::move(request)); }

  /// Sends a message, and ignores its response. Does not block. Returns an error if the message is rejected at once.
  /// That and each later failure is counted and logged. Within a handler, it continues the trace of the request, but
  /// has neither its deadline nor its cancellation. If that handler is of a class with `save`, the message leaves only when
  /// its request has succeeded. See docs/guides/actors.md.
  error send(Request message) const {
    return detail::post_message<Request>(*client_, message, attributes_);
  }

  /// Like `send`, but blocks while the receiver has many messages. After `max_time` it returns `deadline_exceeded`.
  [[nodiscard]] error send_when_ready(Request message, time_limit max_time) const {
    return detail::post_when_ready({client_, detail::to_message(std::move(message)), attributes_},
                                   max_time.value);
  }
  /// The same for `co_await`, until the deadline of the task.
  task<success> send_when_ready(const Request& message) const {
    return detail::posting_task<Request, Request>(client_, message, attributes_);
  }
  task<success> send_when_ready(Request&& message) const {
    return detail::posting_task<Request>(client_, std::move(message), attributes_);
  }

  /// Removes the cached response to this request, or all of them. Later calls on this node get none
  /// that was begun before, and the other nodes of a cluster follow. Does not block.
  /// Returns `bad_input` if the service has no cache here.
  error invalidate(Request request) const {
    return client_->invalidate(detail::to_any(std::move(request)));
  }
  error invalidate_all() const { return client_->invalidate(nullptr); }

  [[nodiscard]] const std::shared_ptr<detail::service_client>& client() const noexcept {
    return client_;
  }
  /// Those that `with_attributes` has given this handle.
  [[nodiscard]] const detail::shared_attributes& attributes() const noexcept { return attributes_; }

 private:
  template <class Value>
  task<Response> task_of(Value&& request) const {
    return detail::call_task<Response>(client_, std::forward<Value>(request), attributes_);
  }

  /// Moves from `request` and `done`.
  template <class Done>
  void start(Request& request, time_point deadline, const log_context& ids, Done& done,
            time_point now = {}) const {
    client_->send({.content = detail::to_any(std::move(request)),
                   .deadline = deadline,
                   .id = ids.request,
                   .trace = ids.trace,
                   .attributes = attributes_,
                   .sent = now},
                  [done = std::move(done)](const detail::any_result& response) mutable {
                    if constexpr (requires { done.operator bool(); }) {
                      if (!done) return;
                    }
                    static_cast<void>(done(detail::typed<Response>(response)));
                  });
  }
  [[nodiscard]] detail::outgoing_request part_of(Request request, const call_context& context,
                                                 bool waits) const {
    return detail::nested_request(detail::to_any(std::move(request)), context, attributes_, waits);
  }

  std::shared_ptr<detail::service_client> client_;
  detail::shared_attributes attributes_;
};

}  // namespace troupe

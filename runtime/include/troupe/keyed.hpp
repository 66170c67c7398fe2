#pragma once

#include <troupe/codec.hpp>
#include <troupe/entity_handlers.hpp>
#include <troupe/handler.hpp>
#include <troupe/key_timers.hpp>
#include <troupe/requests.hpp>
#include <troupe/saved_state.hpp>
#include <troupe/service_options.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe {

/// Where the state of a key comes from after its node has failed.
enum class key_recovery : std::uint8_t {
  // The key starts empty. During a partition each side may have a worker for it, and the changes of the
  // minority are lost.
  empty,
  // Each response waits until the state is in the store, under a lease. Only one node can change a key.
  store
};

struct keyed_options {
  key_recovery recovery = key_recovery::empty;
  // On each node. Beyond it, keys in the store make room, and with `empty` new keys get `overloaded`.
  std::uint32_t max_keys = 100'000;
  // A key leaves the memory after this time without requests, and with `empty` it is lost then,
  // unless it has a timer. 0: never.
  duration idle_time{0};
  // Its `workers` are the number of keys that compute at the same time. While keys wait, each of these has
  // up to `concurrent` of them. With `group::add_keyed`, or if the class declares `requests`, the default is
  // one for each thread of the node.
  service_options service = {};
  // Of one key, at least 1. See `key_context::set_timer`.
  std::uint32_t max_timers = 100;
  // Requests in the outbox of one key, beyond which callers that send are rejected. See `key_context::send`.
  // It is at least 1, and needs `recovery = store`. The default is 100.
  std::optional<std::uint32_t> max_outbox = {};
  // Timers and requests from outboxes may send this many more, which wait on disk. The default is 1,000,000.
  std::optional<std::uint32_t> max_backlog = {};
  // A request to which this many sends have led becomes a dead letter if it sends again. The default is 64.
  std::optional<std::uint32_t> max_sends_in_row = {};
  // A timer or send that keeps failing becomes a dead letter this long after it was due. By default it never does.
  std::optional<duration> give_up_after = {};
  // Sends that wait for the keys in the memory of one node, at least 2. A key may have as many as are still free, so at most half.
  // Further ones get `overloaded`. It is also the number of watches. The default is 250,000.
  std::optional<std::uint32_t> max_messages = {};
  // The next request of a stored key runs while the last is being committed. Its response and its awaited calls wait for
  // that commit. Leave it off if a handler has I/O of its own. It needs `recovery = store`.
  std::optional<bool> pipelined_commits = {};
  // The space for the idempotency keys of one key, with their responses. Beyond it, requests with a new one get `overloaded`
  // until older ones expire. It is at least 1. With `recovery = store` it is in the store, and the default is 16 GiB.
  std::optional<std::uint64_t> max_remembered_bytes = {};
  // Like `max_messages`, for the bytes of the large sends whose size is known: Protobuf messages, strings and containers.
  std::uint64_t max_waiting_bytes = std::uint64_t{1} << 30U;
};

/// A worker that belongs to one key. Its state is what `save` returns:
///
///   struct cart {
///     shop::Total operator()(const shop::Item& item);  // or any other form of a handler
///     shop::Cart save() const;
///     void restore(const shop::Cart& saved);
///   };
///
/// The state is saved with each response. A request that fails leaves the state as it was, and what its handler has sent,
/// spawned or watched does not take effect. After an exception or a late response, the next request gets a new worker. If the
/// handler responds later, the callbacks of calls with its context end with its response or its deadline. No other
/// callback may refer to the worker.
template <class Worker>
concept keyed_worker = detail::service_worker<Worker> && requires(Worker& worker) {
  { worker.save() } -> serializable;
  worker.restore(worker.save());
};

namespace detail {

/// Creates a worker from the argument if it takes one, and else without.
template <class Worker>
struct construct {
  template <class Argument>
  Worker operator()([[maybe_unused]] const Argument& argument) const {
    if constexpr (!std::is_aggregate_v<Worker> &&
                  std::is_constructible_v<Worker, const Argument&>) {
      return Worker(argument);
    } else if constexpr (requires { Worker(); }) {
      return Worker();
    } else {
      static_assert(
          sizeof(Worker) == 0,
          "this class has no constructor without arguments, or with only its key or lease: "
          "pass a function that makes it as the third argument, or use add_spawned");
      std::terminate();
    }
  }
};

/// Makes a request of a message that nobody else has. Returns null if the service does not take its type.
using request_maker = any_value (*)(const std::type_info& type, const any_value& message);

template <class Request>
struct request_from {
  static any_value make(const std::type_info& type, const any_value& message) {
    return type == typeid(Request) ? message : nullptr;
  }
};
template <class... Message>
struct request_from<one_of<Message...>> {
  static any_value make(const std::type_info& type, const any_value& message) {
    any_value out = type == typeid(one_of<Message...>) ? message : nullptr;
    void* const content = std::const_pointer_cast<void>(message).get();
    const auto wrap = [&]<class Chosen>(Chosen* chosen) {
      if (type == typeid(Chosen)) out = to_any<one_of<Message...>>(std::move(*chosen));
    };
    (wrap(static_cast<Message*>(content)), ...);
    return out;
  }
};

/// What one request does to its key besides changing the worker.
struct key_session : interface, key_lifetime {
  /// See `key_context::release`. It is called once at most, and only with `may_release`.
  virtual void release() {}
  /// Moves the timers of the entity into `timers`.
  virtual void fetch_timers() {}
  [[nodiscard]] key_timers& all_timers() {
    if (std::exchange(must_fetch_timers, false)) fetch_timers();
    return timers;
  }

  const std::string* key = nullptr;
  worker_scope* scope = nullptr;
  request_maker make_request = nullptr;
  std::string (*encode)(const any_value&) =
      nullptr;  // for timers; null if the key stays on its node
  std::uint32_t max_timers = 0;
  bool may_release = false;
  bool is_erased = false;
  bool is_released = false;
  bool must_fetch_timers = false;
  key_timers timers = {};
  std::vector<key_send> sends = {};
};

/// The object of an entity, whose types are not visible to the runtime.
class any_keyed_worker : public interface {
 public:
  /// Calls the handler of this request. Passes on its exception.
  [[nodiscard]] virtual handler_turn::outcome run(const void* request, handler_turn& turn) = 0;
  [[nodiscard]] virtual bool only_reads(const void* request) const = 0;
  [[nodiscard]] virtual request_maker maker_of_requests() const = 0;
  [[nodiscard]] virtual std::string save() = 0;
  virtual void restore(const std::string& bytes) = 0;
  /// Whether `saved` may replace `stored` without the loss of a field.
  [[nodiscard]] virtual bool keeps_fields_of(const std::string& stored,
                                             const std::string& saved) = 0;
  /// These run the hooks of its class, if it has them. The event must outlive a start hook that suspends.
  [[nodiscard]] virtual handler_turn::outcome start(const actor_start& event,
                                                    handler_turn& turn) = 0;
  virtual void end(const actor_end& /*event*/, call_context& /*context*/) {}
};

/// What the runtime knows of the class of a keyed service.
struct keyed_class {
  const std::type_info* type = nullptr;
  bool has_start_hook = false;
  bool start_suspends = false;
  bool has_end_hook = false;
  bool takes_over = false;   // of some message
  bool may_suspend = false;  // likewise
  std::optional<failure_policy> on_failure = {};
};

template <class Worker, class Type>
concept has_member_on_failure = std::same_as<std::remove_cv_t<decltype(Worker::on_failure)>, Type>;

template <class Worker>
constexpr std::optional<failure_policy> declared_policy() {
  if constexpr (requires {
                  { Worker::on_failure } -> std::same_as<const failure_policy&>;
                }) {
    return Worker::on_failure;
  } else {
    static_assert(!has_member_on_failure<Worker, failure_policy> &&
                      !has_member_on_failure<Worker, failure_action>,
                  "declare `on_failure` as a static constexpr troupe::failure_policy");
    return std::nullopt;
  }
}

template <class Worker, class Event>
constexpr bool check_hook() {
  if constexpr (has_hook<Worker, Event>) {
    using hook = handler_for<Worker, Event>;
    constexpr bool is_start = std::is_same_v<Event, actor_start>;
    static_assert(hook::takes_context && !hook::responds_later &&
                      (std::is_void_v<typename hook::return_type> ||
                       (is_start && hook::is_coroutine &&
                        std::is_same_v<typename hook::outcome, success>)) &&
                      !Worker::requests::template has<Event>,
                  "a hook is not among the `requests`, takes a call_context&, and returns void; "
                  "a start hook may return troupe::task<void>");
    static_assert(!is_start || !keyed_worker<Worker> || hook::is_coroutine,
                  "the start hook of a class with `save` runs for each new object, not once: let "
                  "it return troupe::task<void>, and do what must happen once only if the `reason` "
                  "of its event is troupe::start_reason::created (see docs/upgrading.md)");
  } else {
    static_assert(
        !requires { moving_overload_for<Event>::in(&Worker::operator()); } &&
            !requires { moving_overload_for<Event&>::in(&Worker::operator()); },
        "a hook takes its event as const&");
  }
  return has_hook<Worker, Event>;
}

template <class Worker>
constexpr bool has_suspending_start() {
  if constexpr (has_hook<Worker, actor_start>) {
    return handler_for<Worker, actor_start>::is_coroutine;
  } else {
    return false;
  }
}

template <class Worker>
[[nodiscard]] keyed_class class_of() {
  if constexpr (keyed_worker<Worker>) {
    check_leaves_requests<Worker>();
    static_assert(!declared_policy<Worker>(),
                  "a key with `save` goes on from its saved state: remove `on_failure`");
  }
  return {.type = &typeid(Worker),
          .has_start_hook = check_hook<Worker, actor_start>(),
          .start_suspends = has_suspending_start<Worker>(),
          .has_end_hook = check_hook<Worker, actor_end>(),
          .takes_over = handler_of<Worker>::takes_over,
          .may_suspend = may_suspend<handler_of<Worker>>,
          .on_failure = declared_policy<Worker>()};
}

struct spawn_order {
  const std::type_info* type = nullptr;
  // Unless the class restarts, it is called once, and before `spawn` returns.
  std::function<std::shared_ptr<any_keyed_worker>()> make;
  const call_context* parent = nullptr;
};

using keyed_factory = std::function<std::shared_ptr<any_keyed_worker>(const std::string& key)>;
/// Whether the handler of a request may respond later.
using suspension_test = bool (*)(const void* request) noexcept;

/// Unless its state `Travels`, no other release reads it, and the program need not link the cluster.
template <service_worker Worker, bool Travels = true>
class typed_keyed_worker final : public any_keyed_worker {
 public:
  template <class Make>
  typed_keyed_worker(const Make& make, const std::string& key) : worker_(make(key)) {}

  [[nodiscard]] handler_turn::outcome run(const void* request, handler_turn& turn) override {
    return entity_handlers<Worker>::run(worker_, request, turn);
  }
  [[nodiscard]] bool only_reads(const void* request) const override {
    return entity_handlers<Worker>::only_reads(request);
  }
  [[nodiscard]] request_maker maker_of_requests() const override {
    return &request_from<typename handler_of<Worker>::request>::make;
  }
  [[nodiscard]] std::string save() override {
    if constexpr (Travels) {
      std::string bytes = serialize_state(worker_.save());
      if (with_foreign_fields_) {
        carry_foreign_fields<decltype(worker_.save())>(*with_foreign_fields_, bytes);
        *with_foreign_fields_ = bytes;
      }
      return bytes;
    } else if constexpr (keyed_worker<Worker>) {
      return serialize(worker_.save());
    } else {
      return {};
    }
  }
  void restore([[maybe_unused]] const std::string& bytes) override {
    if constexpr (keyed_worker<Worker>) {
      using state = decltype(worker_.save());
      std::optional<std::string> repaired;
      if constexpr (Travels) {
        check_wire_types<state>(bytes);
        repaired = without_replaced_members<state>(bytes);
        if (has_foreign_fields<state>(bytes))
          with_foreign_fields_ = std::make_unique<std::string>(repaired.value_or(bytes));
      }
      auto saved = deserialize<state>(repaired ? *repaired : bytes);
      if (!saved)
        throw std::runtime_error("the saved state of the key is not what `restore` takes");
      worker_.restore(*std::move(saved));
    }
  }
  [[nodiscard]] bool keeps_fields_of([[maybe_unused]] const std::string& stored,
                                     [[maybe_unused]] const std::string& saved) override {
    if constexpr (Travels) {
      return keeps_fields<decltype(worker_.save())>(stored, saved);
    } else {
      return true;
    }
  }
  [[nodiscard]] handler_turn::outcome start([[maybe_unused]] const actor_start& event,
                                            [[maybe_unused]] handler_turn& turn) override {
    if constexpr (has_hook<Worker, actor_start>) {
      return run_in_turn<handler_for<Worker, actor_start>, success>(worker_, event, turn);
    } else {
      return handler_turn::outcome::succeeded;
    }
  }
  void end([[maybe_unused]] const actor_end& event,
           [[maybe_unused]] call_context& context) override {
    if constexpr (has_hook<Worker, actor_end>) worker_(event, context);
  }

 private:
  Worker worker_;
  // Its latest state, if it was restored from one with fields of another release.
  [[no_unique_address]] std::conditional_t<Travels, std::unique_ptr<std::string>, std::false_type>
      with_foreign_fields_;
};

}  // namespace detail

template <class Worker>
class actor_timers;

/// The key of the request that a keyed worker handles. Its changes take effect with the state, that is,
/// only if the request succeeds; without `save`, unless the handler throws. Only the handler may use it.
class key_context {
 public:
  /// Throws std::logic_error if the worker is not keyed.
  explicit key_context(const call_context& context);

  [[nodiscard]] const std::string& name() const noexcept { return *session_->key; }

  /// Deletes the worker, its timers and its stored state. The next request finds a new key, unless the actor was spawned.
  void erase() const noexcept { session_->is_erased = true; }

  /// The key gets `request` after the delay, in its turn like any other. A timer with the same name is
  /// replaced. If the handler fails, it gets the request again; one that it refuses becomes a dead letter.
  /// Throws std::invalid_argument for another type than the service's, and std::length_error beyond
  /// `keyed_options::max_timers`.
  /// Without `save`, a failure is only counted, like that of a send. `timers_of` checks the type when it compiles.
  template <class Request>
  void set_timer(const std::string& timer_name, time_limit delay, const Request& request) const {
    detail::any_value copy;
    if constexpr (serializable<Request> && !detail::is_copyable<Request>()) {
      copy = detail::to_any(detail::deserialize<Request>(detail::serialize(request)).value());
    } else {
      copy = detail::to_any(request);
    }
    add_timer(timer_name, delay.value, typeid(Request), copy);
  }
  /// The same for a time of `call_context::wall_time`. One that has passed rings at once.
  template <class Request>
  void set_timer(const std::string& timer_name, wall_time_point due, const Request& request) const {
    set_timer(timer_name, time_until(due), request);
  }
  void cancel_timer(const std::string& timer_name) const { session_->all_timers().erase(timer_name); }

  /// Sends `request` to a key of a service if this request succeeds, and ignores the response. It is stored
  /// with the state, also after `erase`, and is repeated until it has arrived. Requests to one key keep
  /// their order, and a stored key executes each once. `key` is empty for a service without keys.
  /// What the receiver refuses becomes a dead letter. Beyond `keyed_options::max_outbox`, a caller's request fails.
  template <serializable Request>
  void send(const std::string& service_name, const std::string& key, const Request& request) const {
    send_encoded(
        {service_name, key, detail::codec_of<Request>().message_name, detail::serialize(request)});
  }
  /// Removes the requests for this receiver from the outbox. Those that are under way may still arrive.
  void cancel_sends(const std::string& service_name, const std::string& key) const {
    send_encoded({service_name, key, {}, {}, true});
  }
  void send_encoded(detail::key_send request) const {
    session_->sends.push_back(std::move(request));
  }

  /// Lets the next requests of the key run while this one goes on. It keeps a worker of its own, and fails if it has changed
  /// the state. It has no effect in the request of a timer.
  ///
  /// Without `save`, it is for a handler that keeps its `reply` for a later message: the key is free when the handler
  /// returns, its changes stay, and the callbacks of its calls end. It then has no effect in a coroutine.
  void release() const;

 private:
  template <class>
  friend class actor_timers;

  [[nodiscard]] time_limit time_until(wall_time_point due) const;
  void add_timer(const std::string& timer_name, duration delay, const std::type_info& type,
                 const detail::any_value& message, bool repeats = false) const;

  std::shared_ptr<detail::key_session> session_;
};

[[nodiscard]] inline key_context this_key(const call_context& context) {
  return key_context(context);
}

}  // namespace troupe

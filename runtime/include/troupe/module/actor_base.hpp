#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/module/held_resources.hpp>

#include <atomic>
#include <concepts>
#include <exception>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#if defined(__SANITIZE_THREAD__)
#include <sanitizer/tsan_interface.h>
#endif

namespace troupe {

/// Returns the text of an exception, with the mark of <troupe/support/private_text.hpp>. Never throws.
[[nodiscard]] std::string text_of(const std::exception_ptr& thrown) noexcept;

/// Converts an exception that a handler has thrown to an error with the code `errc::crashed` and
/// the exception's text. It also contains the id of the request that was being handled (0 if the
/// message has none) and whether the sender waits for a response.
[[nodiscard]] caf::error crash_error(const std::exception_ptr& thrown, request_id killer,
                                     bool was_request);
/// The same for a crash without an exception, such as the end of a process.
[[nodiscard]] caf::error crash_error_with(const std::string& reason, request_id killer,
                                          bool was_request);

/// The details of a `crash_error`.
struct crash_report {
  request_id killer;         // the request that was being handled; 0 if the message had none
  bool was_request = false;  // false: no sender got the error, only the supervisor
};

/// Reads the details from an error. Returns `nullopt` if the error does not come from a handler
/// that threw.
[[nodiscard]] std::optional<crash_report> crash_in(const caf::error& error);

/// Debian's CAF is not instrumented for ThreadSanitizer. These functions tell it that a mailbox
/// orders the sender before the receiver, and that the scheduler orders the runs of an actor.
inline void hand_over([[maybe_unused]] void* actor) {
#if defined(__SANITIZE_THREAD__)
  __tsan_release(actor);
#endif
}
inline void take_over([[maybe_unused]] void* actor) {
#if defined(__SANITIZE_THREAD__)
  __tsan_acquire(actor);
#endif
}

/// Counts the messages in an actor's mailbox. It can be read from any thread. The value is exact
/// only while no messages arrive or are handled.
class mailbox_gauge {
 public:
  mailbox_gauge() = default;
  mailbox_gauge(const mailbox_gauge&) = delete;
  mailbox_gauge& operator=(const mailbox_gauge&) = delete;

  [[nodiscard]] std::uint64_t mailbox_length() const noexcept;

 protected:
  virtual ~mailbox_gauge() = default;

  void arrived() noexcept { arrived_.fetch_add(1, std::memory_order_relaxed); }
  void taken() noexcept {
    taken_.store(taken_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
  }

 private:
  // These are atomic because senders count arrivals, and reports read both values while the actor
  // runs. CAF's own count cannot be used: it moves messages between queues, so only the actor may
  // call it.
  std::atomic<std::uint64_t> arrived_{0};
  std::atomic<std::uint64_t> taken_{0};
};

/// Returns the mailbox length of an actor, or 0 if it has ended or is no `actor_base`.
[[nodiscard]] std::uint64_t mailbox_length_of(const caf::actor& handle);

/// Returns what an actor holds on behalf of requests; nothing if it has ended or does not tell. Only
/// for simulations, because the actor must not run meanwhile.
[[nodiscard]] held_resources held_by(const caf::actor& handle);

/// Asks a running actor the same. Each one whose `reports_held` is true responds with `held_resources`.
using held_atom = caf::atom_constant<caf::atom("held")>;

namespace detail {

/// Responds to `held_atom`. It is the handler for messages that an actor does not expect, so it costs
/// other messages nothing and is part of no actor's interface.
caf::result<caf::message> answer_held(caf::scheduled_actor* self, caf::message_view& message);

template <class T>
concept lists_resources = requires(const T& state, held_resources& held) { state.list_held(held); };

template <class T>
concept names_request = requires(const T& message) {
  { message.id } -> std::convertible_to<request_id>;
};

template <class T>
concept carries_request = requires(const T& message) {
  { message.request.id } -> std::convertible_to<request_id>;
};

template <class First, class... More, class Output>
void read_request_id(
    const caf::type_erased_tuple& content, request_id& found,
    std::type_identity<caf::typed_mpi<caf::detail::type_list<First, More...>, Output>>) {
  if constexpr (names_request<First> || carries_request<First>) {
    if (content.size() == 0 || !content.match_element<First>(0)) return;
    const auto& message = *static_cast<const First*>(content.get(0));
    if constexpr (names_request<First>) {
      found = message.id;
    } else {
      found = message.request.id;
    }
  }
}

/// Returns the id of the request that a message belongs to. It is found in messages whose first
/// element has a member `id` or `request.id`.
template <class... Signatures>
[[nodiscard]] request_id request_in(const caf::type_erased_tuple& content,
                                    caf::detail::type_list<Signatures...>) {
  request_id found;
  (read_request_id(content, found, std::type_identity<Signatures>{}), ...);
  return found;
}

}  // namespace detail

/// The class around an actor's state. Every actor of Troupe is an `actor_base<State>`.
///
/// `State` has `using handle = caf::typed_actor<...>` and `static constexpr const char* name`. It
/// is constructed from (self, args...) and provides `make_behavior()`. It is destroyed when the
/// actor ends, so that its tables of open requests answer what is still open. If it holds anything on
/// behalf of requests, it names that in `list_held(held_resources&)`.
///
/// An exception in a handler ends the actor with `errc::crashed` and the exception's text. The
/// sender of the message that caused it gets the same error. Requests behind it in the mailbox get
/// CAF's `request_receiver_down` instead. By this difference a router knows which message killed
/// its worker.
template <class State>
class actor_base : public State::handle::base, public mailbox_gauge, public resource_holder {
 public:
  using base = typename State::handle::base;
  using behavior_type = typename State::handle::behavior_type;

  template <class... Args>
  explicit actor_base(caf::actor_config& config, Args&&... args) : base(config) {
    this->set_exception_handler(
        [this](std::exception_ptr& thrown) { return describe_crash(thrown); });
    if constexpr (detail::lists_resources<State>) this->set_default_handler(detail::answer_held);
    state_.emplace(this, std::forward<Args>(args)...);
    hand_over(this);
  }

  void on_exit() override { state_.reset(); }

  [[nodiscard]] const char* name() const override { return State::name; }

  [[nodiscard]] bool reports_held() const noexcept override {
    return detail::lists_resources<State>;
  }
  [[nodiscard]] held_resources held() const override {
    held_resources out;
    if constexpr (detail::lists_resources<State>) {
      if (state_) state_->list_held(out);
    }
    return out;
  }

  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit* unit) override {
    hand_over(this);
    arrived();
    base::enqueue(std::move(element), unit);
  }

  caf::invoke_message_result consume(caf::mailbox_element& element) override {
    take_over(this);
    const auto result = base::consume(element);
    if (result != caf::invoke_message_result::skipped) taken();
    hand_over(this);  // when the mailbox is empty, another thread may run the next message
    return result;
  }

#if defined(__SANITIZE_THREAD__)
  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t throughput) override {
    take_over(this);
    return base::resume(unit, throughput);
  }

  void initialize() override {
    base::initialize();
    hand_over(this);
  }
  bool cleanup(caf::error&& reason, caf::execution_unit* unit) override {
    take_over(this);
    return base::cleanup(std::move(reason), unit);
  }
#endif

 protected:
  behavior_type make_behavior() override { return state_->make_behavior(); }
  /// Null once the actor has ended.
  [[nodiscard]] State* current_state() noexcept { return state_ ? &*state_ : nullptr; }

 private:
  caf::error describe_crash(const std::exception_ptr& thrown) {
    const auto* element = this->current_mailbox_element();  // null while the actor starts
    if (element == nullptr) return crash_error(thrown, {}, false);
    const auto killer =
        detail::request_in(element->content(), typename State::handle::signatures{});
    return crash_error(thrown, killer, element->mid.is_request());
  }

  std::optional<State> state_;
};

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::held_resources)

#pragma once

#include <troupe/actor_life.hpp>
#include <troupe/codec.hpp>
#include <troupe/handler.hpp>

#include <array>
#include <span>
#include <string>
#include <string_view>
#include <variant>

// Several typed messages for one actor. Programs include <troupe/actors.hpp>.

namespace troupe {

template <class Worker>
class actor_ref;

namespace detail {

/// A message with the name of its type, in the encoding of `google.protobuf.Any`. So a release may add or reorder types.
struct named_message {
  std::string_view type = {};
  std::string_view bytes = {};

  /// The result refers to the argument. It is `nullopt` unless that is such a message.
  [[nodiscard]] static std::optional<named_message> parse(std::string_view encoded);
  // The encoding is the prefix of the type, the size, and the bytes.
  [[nodiscard]] static std::string prefix_of(std::string_view type);
  static void append_size(std::size_t size, std::string& out);

  /// Throws std::invalid_argument unless exactly one of the names is `type`.
  [[nodiscard]] std::size_t index_among(std::span<const std::string> names) const;
};

}  // namespace detail

/// Lists the messages of a class that has one `operator()` for each, in any form of <troupe/handler.hpp> but a batch:
///
///   struct account {
///     using requests = troupe::one_of<deposit, balance>;
///     void operator()(const deposit& request);
///     long operator()(const balance&) const;  // A key is not saved after a `const` handler.
///   };
///
/// The operators are no templates. It is `serializable` if all its types are, each as another Protobuf message.
template <class... Message>
class one_of {
 public:
  static constexpr bool is_troupe_one_of = true;
  static constexpr bool is_serializable = (serializable<Message> && ...);
  template <class T>
  static constexpr bool has = (std::is_same_v<T, Message> || ...);

  template <class T, std::enable_if_t<has<std::remove_cvref_t<T>>, int> = 0>
  // NOLINTNEXTLINE(google-explicit-constructor): each of the messages is one
  one_of(T&& message)
      : value(std::in_place_type<std::remove_cvref_t<T>>, std::forward<T>(message)) {}

  template <class T>
  explicit one_of(std::in_place_type_t<T> type) : value(type) {}

  /// These two are for <troupe/codec.hpp>. It travels as a `named_message`.
  void append_to(std::string& out) const {
    static const std::array prefixes{
        detail::named_message::prefix_of(detail::codec_of<Message>().message_name)...};
    out += prefixes[value.index()];
    std::visit(
        [&out](const auto& message) {
          detail::append_bytes(message, out, &detail::named_message::append_size);
        },
        value);
  }
  [[nodiscard]] static std::shared_ptr<one_of> decode(std::string_view encoded) {
    static constexpr std::array decoders{&decode_as<Message>...};
    const std::optional<detail::named_message> named = detail::named_message::parse(encoded);
    return named ? decoders[named->index_among(names())](*named) : nullptr;
  }

  /// Whether one of the types travels as the Protobuf message of this name.
  [[nodiscard]] static bool has_message(const std::string& name) {
    return ((detail::codec_of<Message>().message_name == name) || ...);
  }

  /// Those names, in the order of the types.
  [[nodiscard]] static std::span<const std::string> names() {
    static const std::array all{detail::codec_of<Message>().message_name...};
    return all;
  }

  std::variant<Message...> value;

 private:
  template <class T>
  static std::shared_ptr<one_of> decode_as(const detail::named_message& named) {
    if constexpr (protobuf_message<T>) {
      auto decoded = detail::make_transient<one_of>(std::in_place_type<T>);
      if (detail::parse_into(std::get<T>(decoded->value), named.bytes)) return decoded;
    } else if (std::optional<T> message = detail::deserialize<T>(named.bytes)) {
      return detail::make_transient<one_of>(*std::move(message));
    }
    throw std::invalid_argument(std::string("the message is no valid ").append(named.type));
  }
};

namespace detail {

template <bool IsConst, class... Types>
struct overload_signature : handler_signature<Types...> {
  static constexpr bool is_const = IsConst;
};

/// Finds the operator for one message among the overloads.
template <class Message>
struct overload_for {
  template <class R, class C, class... A>
  static overload_signature<false, R, const Message&, A...> in(R (C::*)(const Message&, A...));
  template <class R, class C, class... A>
  static overload_signature<true, R, const Message&, A...> in(R (C::*)(const Message&, A...) const);
  template <class R, class C, class... A>
  static overload_signature<false, R, Message, A...> in(R (C::*)(Message, A...));
  template <class R, class C, class... A>
  static overload_signature<true, R, Message, A...> in(R (C::*)(Message, A...) const);
};

/// Likewise for one that takes its message over. It counts only if there is no other.
template <class Message>
struct moving_overload_for {
  template <class R, class C, class... A>
  static overload_signature<false, R, Message&&, A...> in(R (C::*)(Message&&, A...));
  template <class R, class C, class... A>
  static overload_signature<true, R, Message&&, A...> in(R (C::*)(Message&&, A...) const);
};

template <class Worker, class Event>
concept has_hook =
    declares_requests<Worker> && requires { overload_for<Event>::in(&Worker::operator()); };

template <class Worker, class Message>
auto find_overload() {
  if constexpr (!declares_requests<Worker>) {
    return handler_of<Worker>();
  } else if constexpr (requires { overload_for<Message>::in(&Worker::operator()); }) {
    return decltype(overload_for<Message>::in(&Worker::operator()))();
  } else if constexpr (requires { moving_overload_for<Message>::in(&Worker::operator()); }) {
    return decltype(moving_overload_for<Message>::in(&Worker::operator()))();
  } else {
    static_assert(
        sizeof(Message) == 0,
        "each of the `requests` needs exactly one operator(), and none may be a template");
    return overload_signature<false, void, const Message&>();
  }
}

template <class Worker, class Message>
using handler_for = decltype(find_overload<Worker, Message>());

template <class Found, class... Rest>
struct distinct : std::type_identity<Found> {};
template <class... Found, class Next, class... Rest>
struct distinct<one_of<Found...>, Next, Rest...>
    : distinct<std::conditional_t<(std::is_same_v<Next, Found> || ...), one_of<Found...>,
                                  one_of<Found..., Next>>,
               Rest...> {};

template <class Worker, class Requests = typename Worker::requests>
struct all_handlers;
template <class Worker, class... Message>
struct all_handlers<Worker, one_of<Message...>> {
  static constexpr bool takes_batches = false;
  static constexpr bool takes_context = (handler_for<Worker, Message>::takes_context || ...);
  static constexpr bool is_coroutine = (handler_for<Worker, Message>::is_coroutine || ...);
  static constexpr bool takes_over = (handler_for<Worker, Message>::takes_over || ...);
  static constexpr bool responds_later = (handler_for<Worker, Message>::responds_later || ...);
  [[maybe_unused]] static constexpr std::array are_const{handler_for<Worker, Message>::is_const...};
  [[maybe_unused]] static constexpr std::array suspend{
      may_suspend<handler_for<Worker, Message>>...};
  using request = one_of<Message...>;
  using response =
      typename distinct<one_of<>, typename handler_for<Worker, Message>::response...>::type;
};

template <declares_requests Worker>
struct worker_types<Worker> {
  using handler = all_handlers<Worker>;
  using handle = actor_ref<Worker>;
};

template <declares_requests Worker>
class typed_worker<Worker> final : public any_worker {
 public:
  template <class Make, class Argument>
  typed_worker(Make& make, Argument& argument) : worker_(make(argument)) {
    check_leaves_requests<Worker>();
    static_assert(!has_hook<Worker, actor_start> && !has_hook<Worker, actor_end>,
                  "only keys have hooks: add this class with add_keyed or add_spawned");
  }

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    const auto run = [&]<class Message>(const Message& message) {
      using handler = handler_for<Worker, Message>;
      if constexpr (handler::responds_later) {
        return run_handler<handler>(worker_, tasks_, message, content, context, [&] {
          return std::make_shared<converted_response>(
              later(), &converted_to<responses, typename handler::outcome>);
        });
      } else {
        return run_handler<handler, responses>(worker_, tasks_, message, content, context, later);
      }
    };
    return std::visit(run, static_cast<const typename Worker::requests*>(content.get())->value);
  }

 private:
  using responses = typename all_handlers<Worker>::response;

  Worker worker_;
  task_set tasks_;  // Their frames refer to the worker.
};

}  // namespace detail

}  // namespace troupe

#pragma once

// Estimates the memory that a message holds, so that mailboxes can be bounded in bytes.

#include <cstddef>
#include <ranges>
#include <type_traits>
#include <variant>

namespace troupe::detail {

template <class T>
concept owning_range =
    std::ranges::sized_range<const T> && requires { typename T::allocator_type; };

/// Whether the size of a `T` can be known: that of Protobuf messages, strings and containers, also within a `one_of`.
template <class T>
inline constexpr bool has_known_size =
    owning_range<T> || requires(const T& message) { std::size_t{message.ByteSizeLong()}; };
template <class... T>
inline constexpr bool has_known_size<std::variant<T...>> = (has_known_size<T> || ...);
template <class T>
  requires(T::is_troupe_one_of)
inline constexpr bool has_known_size<T> = has_known_size<decltype(T::value)>;

/// The bytes beyond `sizeof(T)`. It is 0 if they cannot be known.
template <class T>
[[nodiscard]] std::size_t held_bytes(const T& message) {
  if constexpr (!has_known_size<T>) {
    return 0;
  } else if constexpr (requires { message.ByteSizeLong(); }) {
    return message.ByteSizeLong();
  } else if constexpr (owning_range<T>) {
    using element = std::ranges::range_value_t<const T>;
    std::size_t bytes = std::ranges::size(message) * sizeof(element);
    if constexpr (!std::is_same_v<element, T> && has_known_size<element>) {
      for (const element& each : message) bytes += held_bytes(each);
    }
    return bytes;
  } else if constexpr (requires { T::is_troupe_one_of; }) {
    return held_bytes(message.value);
  } else {
    return std::visit([](const auto& chosen) { return held_bytes(chosen); }, message);
  }
}

}  // namespace troupe::detail

#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

/// Lets a released struct grow at its end. A structured binding goes on to name only these members:
///
///   struct point {
///     int x = 0;
///     int y = 0;
///     std::optional<int> z = {};
///     TROUPE_BINDS(point, x, y)
///   };
// NOLINTBEGIN(bugprone-macro-parentheses): the first argument is a type.
#define TROUPE_BINDS(Struct, ...)                                                     \
  using bound_struct = Struct;                                                        \
  [[nodiscard]] auto bound_members() noexcept { return std::tie(__VA_ARGS__); }       \
  [[nodiscard]] auto bound_members() const noexcept { return std::tie(__VA_ARGS__); } \
  template <std::size_t Index, class Self>                                            \
  requires std::is_same_v<std::remove_cvref_t<Self>, Struct>                          \
  friend auto&& get(Self&& self) noexcept {                                           \
    if constexpr (std::is_lvalue_reference_v<Self>) {                                 \
      return std::get<Index>(self.bound_members());                                   \
    } else {                                                                          \
      return std::move(std::get<Index>(self.bound_members()));                        \
    }                                                                                 \
  }
// NOLINTEND(bugprone-macro-parentheses)

namespace troupe::detail {

template <class Struct>
concept has_bound_members = std::is_same_v<typename Struct::bound_struct, Struct>;

template <class Struct>
using bound_members_of = decltype(std::declval<Struct&>().bound_members());

}  // namespace troupe::detail

template <troupe::detail::has_bound_members Struct>
struct std::tuple_size<Struct> : std::tuple_size<troupe::detail::bound_members_of<Struct>> {};

template <std::size_t Index, troupe::detail::has_bound_members Struct>
struct std::tuple_element<Index, Struct>
    : std::remove_reference<std::tuple_element_t<Index, troupe::detail::bound_members_of<Struct>>> {
};

#include "runtime/service/keys/key_names.hpp"

#include <troupe/support/mix.hpp>

#include <array>
#include <cstring>
#include <functional>

namespace troupe::detail {
namespace {

constexpr std::size_t digits_in_half = 7;
constexpr std::size_t name_bytes = 1 + 2 * digits_in_half;
constexpr std::string_view digits =
    "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_";

// Other characters keep their codes, since a program may give a key any name of this form.
constexpr auto values_of_digits = [] {
  std::array<std::uint8_t, 256> values{};
  for (std::size_t code = 0; code < values.size(); ++code) {
    const std::size_t value = digits.find(static_cast<char>(code));
    values[code] = static_cast<std::uint8_t>(value != std::string_view::npos ? value : code);
  }
  return values;
}();

}  // namespace

std::string make_key_name(std::uint64_t series, std::uint64_t number, char mark) {
  std::array<char, name_bytes> name{mark};
#pragma GCC unroll 7
  for (std::size_t index = 0; index < digits_in_half; ++index) {
    name[1 + index] = digits[(series >> (6 * index)) % 64];
    name[1 + digits_in_half + index] = digits[(number >> (6 * index)) % 64];
  }
  return {name.data(), name.size()};
}

bool has_mark(std::string_view name, char mark) noexcept {
  return name.size() == name_bytes && name.front() == mark;
}

// The lowest three digits of the number are added to a hash of the rest.
std::uint32_t hash_of_key(std::string_view name) noexcept {
  if (!has_mark(name, new_key_mark) && !has_mark(name, spawned_mark))
    return static_cast<std::uint32_t>(std::hash<std::string_view>()(name));
  std::uint64_t series = 0;
  std::uint32_t high_digits = 0;
  std::memcpy(&series, name.data(), sizeof series);
  std::memcpy(&high_digits, &name[name_bytes - sizeof high_digits], sizeof high_digits);
  const auto digit = [&](std::size_t index) -> std::uint32_t {
    return values_of_digits[static_cast<std::uint8_t>(name[1 + digits_in_half + index])];
  };
  return static_cast<std::uint32_t>(mix(series, high_digits)) + digit(0) + (digit(1) << 6U) +
         (digit(2) << 12U);
}

}  // namespace troupe::detail

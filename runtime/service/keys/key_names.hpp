#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::detail {

// The first characters of the names that the runtime makes.
inline constexpr char new_key_mark = '~';
inline constexpr char spawned_mark = '!';

/// Whether the name has the form of one that `make_key_name` makes with this mark.
[[nodiscard]] bool has_mark(std::string_view name, char mark) noexcept;

/// The name of a key that the program has not named. It has 42 bits of each argument, and needs no allocation.
[[nodiscard]] std::string make_key_name(std::uint64_t series, std::uint64_t number,
                                        char mark = new_key_mark);

/// Names whose numbers follow each other have hashes that do, so that keys which begin together are neighbours in a table.
[[nodiscard]] std::uint32_t hash_of_key(std::string_view name) noexcept;

}  // namespace troupe::detail

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::detail {

/// The name of a key that the program has not named. It has 42 bits of each argument, and needs no allocation.
[[nodiscard]] std::string make_key_name(std::uint64_t series, std::uint64_t number);

/// Names whose numbers follow each other have hashes that do, so that keys which begin together are neighbours in a table.
[[nodiscard]] std::uint32_t hash_of_key(std::string_view name) noexcept;

}  // namespace troupe::detail

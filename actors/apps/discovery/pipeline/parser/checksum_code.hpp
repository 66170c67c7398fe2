#pragma once

#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>

// Source code of a function with the name `name`. It takes the bytes that a checksum covers, and
// returns its value.

namespace troupe::parser {

[[nodiscard]] std::string checksum_in_c(const checksum_relation& rule, std::string_view name);
[[nodiscard]] std::string checksum_in_python(const checksum_relation& rule, std::string_view name);

}  // namespace troupe::parser

#pragma once

#include <cstdint>
#include <functional>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

using number_source = std::function<std::uint64_t()>;

/// A format with arbitrary references and numbers, which may be invalid. No messages are made for
/// it; see random_formats.hpp for formats with messages that fit them.
[[nodiscard]] format make_wild_format(std::uint64_t seed);
[[nodiscard]] format make_wild_format(number_source random);

}  // namespace troupe::parser

#pragma once

#include <string_view>

namespace troupe {

/// The name under which the idempotency keys of a caller count. A client without a token is named by its address,
/// which may change between two attempts. So all IP addresses have one scope, and any other caller is its own.
[[nodiscard]] std::string_view idempotency_scope(std::string_view caller);

/// Whether that is the scope of all addresses.
[[nodiscard]] bool has_shared_scope(std::string_view caller);

}  // namespace troupe

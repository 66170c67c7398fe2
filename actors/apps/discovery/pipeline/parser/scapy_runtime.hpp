#pragma once

#include <string_view>

namespace troupe::parser {

// The Python source in every exported Scapy module, which does not depend on the format. The module
// contains the parts in this order.

/// Classes and functions for bodies, sizes and fields.
[[nodiscard]] std::string_view scapy_runtime() noexcept;

/// Classes and functions for BER trees and text.
[[nodiscard]] std::string_view scapy_parts() noexcept;

/// Classes and functions that select the type of a message.
[[nodiscard]] std::string_view scapy_dispatch() noexcept;

}  // namespace troupe::parser

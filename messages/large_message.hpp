#pragma once

#include <cstddef>
#include <memory>

namespace troupe::detail {

/// The size with which `with_size` has marked a message, or 0.
[[nodiscard]] std::size_t marked_size(const std::shared_ptr<const void>& message) noexcept;

}  // namespace troupe::detail

#pragma once

#include <troupe/support/thread_stripe.hpp>

#include <span>

namespace troupe::detail {

/// Begins to load a record into the processor's cache. It does not read the record.
template <class Record>
[[gnu::always_inline]] inline void prefetch(const Record& record) noexcept {
  const auto bytes = std::as_bytes(std::span(&record, 1));
  for (std::size_t offset = 0; offset < bytes.size(); offset += cache_line_bytes)
    __builtin_prefetch(&bytes[offset]);
}

}  // namespace troupe::detail

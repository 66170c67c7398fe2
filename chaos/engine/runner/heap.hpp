#pragma once

#include <cstdint>

namespace troupe::chaos {

/// Bytes that this process has allocated and not freed, as reported by its allocator: gperftools if
/// the program is linked with it, else glibc. 0 means that the allocator does not report them, as
/// with sanitizers.
[[nodiscard]] std::uint64_t heap_in_use();

/// The memory of this process that is in the machine, in bytes.
[[nodiscard]] std::uint64_t resident_memory();

/// The heap before and after the faults, in bytes.
struct heap_change {
  std::uint64_t before = 0;
  std::uint64_t after = 0;
  std::uint64_t resident = 0;  // memory of the process before the faults; 0 if it tells nothing

  /// The growth as a fraction of the process's memory.
  [[nodiscard]] double growth() const noexcept {
    if (after <= before || resident == 0) return 0;
    return static_cast<double>(after - before) / static_cast<double>(resident);
  }
};

}  // namespace troupe::chaos

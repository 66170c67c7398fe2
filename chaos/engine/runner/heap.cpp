#include "chaos/engine/runner/heap.hpp"

#include <gperftools/malloc_extension_c.h>
#include <malloc.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>

#pragma weak MallocExtension_GetNumericProperty

namespace troupe::chaos {

std::uint64_t heap_in_use() {
  if (MallocExtension_GetNumericProperty != nullptr) {
    std::size_t bytes = 0;
    MallocExtension_GetNumericProperty("generic.current_allocated_bytes", &bytes);
    return bytes;
  }
  const auto all = mallinfo2();
  return all.uordblks + all.hblkhd;  // small and large blocks
}

std::uint64_t resident_memory() {
  std::ifstream pages("/proc/self/statm");
  std::uint64_t total = 0;
  std::uint64_t resident = 0;
  pages >> total >> resident;
  return resident * static_cast<std::uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace troupe::chaos

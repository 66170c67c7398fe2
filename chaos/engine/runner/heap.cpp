#include "chaos/engine/runner/heap.hpp"

#include <malloc.h>
#include <unistd.h>

#include <cstddef>
#include <fstream>

// Of gperftools. It is null in a program that is not linked with it.
extern "C" [[gnu::weak]] int MallocExtension_GetNumericProperty(const char* name,
                                                                std::size_t* value);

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

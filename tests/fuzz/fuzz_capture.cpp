// Reads any bytes as a capture file: pcap, pcapng, or one of them in gzip, zstd or xz.
#include "tests/fuzz/read_and_check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  troupe::fuzz::read_and_check({data, size});
  return 0;
}

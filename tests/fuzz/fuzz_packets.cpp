// Decodes packets of any link type. The input is laid out like a pcap, but no length in it can be wrong. Each packet
// gets memory of its exact size, because a read beyond its end would go unnoticed in the buffer of a file.
#include "actors/apps/discovery/ingest/input.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::ingest;
  const byte_view file(data, size);
  group_collector collector("fuzz", {.held_budget_bytes = 1024, .keeps_messages = size % 16 == 0});
  for (std::size_t offset = 24; offset + 16 <= size;) {
    const auto view = at_most(file.subspan(offset + 16), file[offset + 8]);
    const std::vector<std::uint8_t> packet(view.begin(), view.end());
    collector.add({.number = offset,
                   .time = troupe::duration(size % 8 == 0 ? 1 : 0),  // Times and messages are slow.
                   .link_type = little16(file, 20),
                   .bytes = packet,
                   .wire_bytes = std::max(file[offset + 8], file[offset + 12])});
    offset += 16 + packet.size();
  }
  for (const auto& group : collector.finish({}).groups) troupe::fuzz::must(!check(*group));
  return 0;
}

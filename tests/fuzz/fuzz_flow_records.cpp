// Reads any bytes as a log of Zeek or Suricata, or as NetFlow, whole and in pieces.
#include <cstdlib>

#include "actors/detection/records/record_file.hpp"

namespace {

std::size_t count_flow_records(troupe::detection::byte_view bytes, std::size_t piece) {
  std::size_t flows = 0;
  troupe::detection::record_file file([&](troupe::detection::flow_record&& flow) {
    if (flow.start.count() < 0 || flow.end < flow.start || flow.sent.bytes < 0) std::abort();
    ++flows;
  });
  for (std::size_t offset = 0; offset < bytes.size(); offset += piece)
    file.feed(bytes.subspan(offset, std::min(piece, bytes.size() - offset)));
  static_cast<void>(file.finish());
  return flows;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const troupe::detection::byte_view bytes(data, std::min<std::size_t>(size, 65'535));
  static_cast<void>(troupe::detection::record_file::sniff(bytes));
  if (count_flow_records(bytes, size) != count_flow_records(bytes, 13)) std::abort();
  return 0;
}

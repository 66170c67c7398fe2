// Reads any bytes as a log of Zeek or Suricata, a table, NetFlow or sFlow, whole and in pieces.
#include <cstdlib>

#include "actors/apps/detection/records/record_file.hpp"

namespace {

std::size_t count_flow_records(troupe::detection::byte_view bytes, std::size_t piece,
                               troupe::detection::input_order order_of_input) {
  std::size_t flows = 0;
  troupe::detection::record_order order(
      [&](troupe::detection::flow_record&& flow) {
        if (flow.start.count() < 0 || flow.end < flow.start || flow.sent.bytes < 0) std::abort();
        ++flows;
      },
      order_of_input);
  troupe::detection::record_file file(order);
  file.expect(bytes);
  for (std::size_t offset = 0; offset < bytes.size(); offset += piece)
    file.feed(bytes.subspan(offset, std::min(piece, bytes.size() - offset)));
  static_cast<void>(file.finish());
  order.finish();
  return flows;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const troupe::detection::byte_view bytes(data, std::min<std::size_t>(size, 65'535));
  static_cast<void>(troupe::detection::record_file::sniff(bytes));
  static_cast<void>(troupe::detection::netflow_reader::is_message(bytes));
  using enum troupe::detection::input_order;
  const auto order = size % 2 == 0 ? start : arrival;
  if (count_flow_records(bytes, size, order) != count_flow_records(bytes, 13, order)) std::abort();
  return 0;
}

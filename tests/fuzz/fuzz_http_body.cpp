// Reads any bytes as a request body. The first byte selects the content type.
#include <array>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "runtime/apps/discovery/wire/discover_body.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static constexpr std::array<std::string_view, 3> types{
      "application/json", "application/x-protobuf", "application/vnd.tcpdump.pcap"};
  if (size == 0) return 0;
  const std::string_view body(reinterpret_cast<const char*>(data) + 1, size - 1);
  const troupe::wire::body_limits limits{1U << 20U, 1000, 4096};
  const auto read = troupe::wire::decode_body(types.at(data[0] % types.size()), body, limits);
  if (!read) {
    if (!read.error() || read.error().text.empty()) std::abort();  // an error must have a text
    return 0;
  }
  const auto& request = *read;
  if (request.messages.empty()) return 0;
  // An accepted body can be written again and then has the same messages.
  const auto again =
      troupe::wire::decode_body(types[1], troupe::wire::encode_body(request), limits);
  if (!again || again->messages != request.messages) std::abort();
  if (troupe::wire::group_of(request)->messages.size() != request.messages.size()) std::abort();
  return 0;
}

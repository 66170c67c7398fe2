// Reads any bytes as JSON and as the wire format of each plain type. Whatever the plain reader and
// writer take on, Protobuf's converter must give the same.

#include "tests/runtime/http/json_reference.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe::http::json_reference;
  const protobuf::LogSilencer quiet;
  static schemas types;
  const std::string input(troupe::as_text({data, size}));
  for (const char* syntax : {"proto2", "proto3"}) {
    for (const char* type : plain_types) {
      const message_ptr message = types.make(troupe::concat({syntax, ".of_", type}));
      if (compare_reading(input, *message) || message->ParseFromString(input))
        compare_writing(*message);
    }
  }
  return 0;
}

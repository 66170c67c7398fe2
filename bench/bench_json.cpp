// Reads and writes a message of four fields and 85 bytes as JSON, with and without Protobuf's
// converter. Under callgrind, each function's inclusive count is that of 10,000 messages.

#include <google/protobuf/util/json_util.h>

#include <chrono>
#include <iostream>

#include "bench/order.pb.h"
#include "runtime/http/plain_json_reader.hpp"
#include "runtime/http/plain_json_writer.hpp"

namespace {

bool echo_by_converter(const std::string& json) {
  namespace util = google::protobuf::util;
  util::JsonPrintOptions style;
  style.preserve_proto_field_names = true;
  json_bench::Order order;
  std::string output;
  return util::JsonStringToMessage(json, &order).ok() &&
         util::MessageToJsonString(order, &output, style).ok() && output == json;
}

bool echo_plain_json(const std::string& json) {
  json_bench::Order order;
  return troupe::http::read_plain_json(json, order) &&
         troupe::http::write_plain_json(order) == json;
}

bool measure_json_echo(const char* name, bool (*echo)(const std::string&)) {
  constexpr int messages = 10'000;
  const std::string json =
      R"({"item":"Earl Grey, loose","count":12,"price":19.95,"customer":"adalove@example.org"})";
  const auto start = std::chrono::steady_clock::now();
  for (int index = 0; index < messages; ++index) {
    if (echo(json)) continue;
    std::cerr << name << ": the output differs from the input\n";
    return false;
  }
  const std::chrono::nanoseconds elapsed = std::chrono::steady_clock::now() - start;
  std::cout << name << ": " << elapsed.count() / messages << " ns to read and write a message\n";
  return true;
}

}  // namespace

int main() {
  const bool agrees = measure_json_echo("converter", echo_by_converter) &&
                      measure_json_echo("plain", echo_plain_json);
  return agrees ? 0 : 1;
}

#pragma once

#include <troupe/support/hex.hpp>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "tests/actors/apps/discovery/pipeline/grammar/synthetic_traffic.hpp"

namespace troupe::test {

inline payload little_endian(std::uint64_t value, std::size_t width) {
  const auto bytes = big(value, width);
  return {bytes.rbegin(), bytes.rend()};
}

/// Returns questions and answers of a battery. Each has a mark, type, length, counter, body and
/// CRC-16/MODBUS. The body of an answer is a voltage, a signed current and a clock, little-endian.
inline std::vector<payload> battery_messages(std::uint64_t count = 30) {
  std::mt19937_64 random(7);
  const parser::checksum_function crc({.kind = checksum_relation::algorithm::crc,
                                       .bits = 16,
                                       .polynomial = 0x8005,
                                       .init = 0xffff,
                                       .reflected = true});
  std::vector<payload> out;
  for (std::uint64_t i = 0, millivolts = 3298; i < count; ++i, millivolts += random() % 7 - 3) {
    for (const auto& body :
         {payload{}, little_endian(millivolts, 2) + little_endian(random() % 90 - 40, 2) +
                         little_endian(1'700'000'000 + 10 * i + i / 3, 4)}) {
      const auto covered =
          big(body.empty() ? 0x03 : 0x83, 1) + big(body.size(), 1) + big(0x70 + i, 1) + body;
      out.push_back(payload{0xa5} + covered + little_endian(crc(covered), 2));
    }
  }
  return out;
}

inline std::vector<payload> as_hex_text(std::vector<payload> messages) {
  for (auto& message : messages) message = text(":") + text(to_hex(message)) + text("\r\n");
  return messages;
}

inline std::vector<payload> with_escapes(std::vector<payload> messages) {
  for (auto& message : messages) {
    payload stuffed{0x7e};
    for (const auto byte : message)
      stuffed = stuffed + (byte == 0x7d || byte == 0x7e ? big(0x7d20U ^ byte, 2) : payload{byte});
    message = stuffed + payload{0x7e};
  }
  return messages;
}

/// Returns lines in the manner of NMEA 0183. Those of the second type have a varying number of values.
inline std::vector<payload> sentences() {
  std::vector<payload> out;
  for (int i = 0; i < 40; ++i) {
    auto line = text(i % 2 == 0 ? "WXTMP," : "WXLST,") + text(std::to_string(i * 37 % 200 - 50));
    for (int more = i % 2 == 0 ? 2 : i % 3; more > 0; --more)
      line = line + text(more == 2 ? ",C" : ",1.5");
    out.push_back(text("$") + line + text("*") +
                  text(hex_number(parser::checksum_function(
                                      {.kind = checksum_relation::algorithm::exclusive_or})(line),
                                  2)) +
                  text("\r\n"));
  }
  return out;
}

}  // namespace troupe::test

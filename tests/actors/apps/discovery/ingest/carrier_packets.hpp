// What the carriers send, for the tests of layers and of the frames within them.
#pragma once

#include <troupe/support/hex.hpp>

#include "tests/actors/apps/discovery/ingest/tcp_dialogue.hpp"

namespace troupe::test {

inline constexpr std::string_view upgrade_request =
    "GET /ws HTTP/1.1\r\nUpgrade: websocket\r\n\r\n";
inline constexpr std::string_view upgrade_response =
    "HTTP/1.1 101 OK\r\nupgrade: WebSocket\r\n\r\n";

inline std::string frame(std::uint8_t first_byte, std::string payload, bool is_masked = false) {
  const std::size_t flag = is_masked ? 0x80 : 0;
  const std::size_t size = payload.size();
  const std::string mask = is_masked ? "\x11\x22\x33\x44" : "";
  for (std::size_t i = 0; is_masked && i < size; ++i)
    payload[i] = static_cast<char>(payload[i] ^ mask[i % 4]);
  bytes length = big(flag | size, 1);
  if (size >= 126) length = big(flag | 126U, 1) + big(size, 2);
  if (size > 0xffff) length = big(flag | 127U, 1) + big(size, 8);
  return str(big(first_byte, 1) + length) + mask + payload;
}

inline std::string counted(const std::string& value) { return str(big(value.size(), 2)) + value; }

inline std::string mqtt(std::uint8_t first_byte, const std::string& body) {
  bytes header{first_byte};
  std::size_t size = body.size();
  for (; size >= 128; size /= 128) header.push_back(static_cast<std::uint8_t>(size % 128 + 128));
  return str(header + big(size, 1)) + body;
}

inline std::string mqtt_connect(char version) {
  return mqtt(0x10, counted("MQTT") + version + str(hex("020000000000")));
}
inline std::string publish(const std::string& topic, const std::string& rest) {
  return mqtt(0x30, counted(topic) + rest);
}

inline std::string http2_frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
                               const std::string& payload) {
  return str(big(payload.size(), 3) + big(type, 1) + big(flags, 1) + big(stream, 4)) + payload;
}

inline std::string http_chunk(const std::string& data) {
  return concat({hex_number(data.size(), 4), "\r\n", data, "\r\n"});
}

}  // namespace troupe::test

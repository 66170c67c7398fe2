#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "runtime/grpc/grpc_wire.hpp"

// Writes the frames of a client by hand, so that a test can break any rule, and reads those of a server.

namespace troupe::http::frames {

inline std::string number(std::uint32_t value, unsigned bytes = 4) {
  std::string out;
  while (bytes-- > 0) out += static_cast<char>(value >> (8 * bytes) & 255U);
  return out;
}

inline std::string frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
                         const std::string& payload = {}) {
  return number(static_cast<std::uint32_t>(payload.size()), 3) + number(type, 1) +
         number(flags, 1) + number(stream) + payload;
}

/// The preface, and the size of the client's window for each stream.
inline std::string start(std::uint32_t window = 65535) {
  return NGHTTP2_CLIENT_MAGIC + frame(NGHTTP2_SETTINGS, 0, 0, number(4, 2) + number(window)) +
         frame(NGHTTP2_WINDOW_UPDATE, 0, 0, number(1U << 30U));
}

/// Literal fields without a table or Huffman's code (RFC 7541, section 6.2.2).
inline std::string block(const http_fields& fields) {
  const auto text = [](const std::string& bytes) {
    auto size = static_cast<std::uint32_t>(bytes.size());
    if (size < 127) return number(size, 1) + bytes;
    std::string out = "\x7f";
    for (size -= 127; size >= 128; size /= 128) out += number(size % 128 + 128, 1);
    return out + number(size, 1) + bytes;
  };
  std::string out;
  for (const auto& [name, value] : fields) out += '\0' + text(name) + text(value);
  return out;
}

inline std::string open(std::uint32_t stream, const std::string& method,
                        const http_fields& more = {},
                        const std::string& type = "application/grpc") {
  const std::string fields = block({{":method", "POST"},
                                    {":scheme", "http"},
                                    {":path", "/" + method},
                                    {":authority", "localhost"},
                                    {"content-type", type}});
  return frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, fields + block(more));
}

/// The head of a request that is no gRPC.
inline std::string request(std::uint32_t stream, const std::string& method,
                           const std::string& target, const http_fields& more = {}) {
  return frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream,
               block({{":method", method},
                      {":scheme", "http"},
                      {":path", target},
                      {":authority", "localhost"}}) +
                   block(more));
}

inline std::string ping_answer() {
  return frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, std::string(8, '\0'));
}

inline std::string data(std::uint32_t stream, const std::string& bytes, bool is_last = false) {
  std::string out;
  for (std::size_t offset = 0; offset < bytes.size(); offset += 16384)
    out += frame(NGHTTP2_DATA, 0, stream, bytes.substr(offset, 16384));
  return is_last ? out + frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, stream) : out;
}

inline std::string unary(std::uint32_t stream, const std::string& method,
                         const std::string& message, const http_fields& more = {}) {
  return open(stream, method, more) + data(stream, grpc_pack(message), true);
}

inline std::string reset(std::uint32_t stream) {
  return frame(NGHTTP2_RST_STREAM, 0, stream, number(NGHTTP2_CANCEL));
}

/// What a server has sent on one connection.
class reader {
 public:
  struct response {
    std::map<std::string, std::string> fields;  // of headers and trailers
    std::vector<std::string> messages;
    grpc_frame_reader body;
    std::size_t body_bytes = 0;
    std::size_t window_bytes = 0;  // that the server has added
    std::string plain_body;        // if it is no gRPC
    std::optional<std::uint32_t> reset;
    bool has_ended = false;

    /// The name of its code; empty while it has none.
    [[nodiscard]] std::string status() const {
      const auto found = fields.find("grpc-status");
      return found == fields.end() ? "" : std::string(to_string(parse_grpc_code(found->second)));
    }
  };

  reader() {
    nghttp2_hd_inflater* created = nullptr;
    if (nghttp2_hd_inflate_new(&created) != 0) throw std::bad_alloc();
    inflater_.reset(created);
  }

  void add(std::string_view bytes) {
    unread_ += bytes;
    while (unread_.size() >= 9 && unread_.size() >= 9 + number_at(0, 3)) {
      const std::size_t size = number_at(0, 3);
      read_frame(unread_.substr(9, size));
      unread_.erase(0, 9 + size);
    }
  }

  std::map<std::uint32_t, response> streams;
  std::optional<std::uint32_t> goaway;      // its error code
  std::vector<std::uint32_t> last_streams;  // of each GOAWAY
  bool has_ping_after_goaway = false;

 private:
  [[nodiscard]] std::uint32_t number_at(std::size_t offset, std::size_t bytes = 4) const {
    std::uint32_t value = 0;
    for (const char byte : unread_.substr(offset, bytes))
      value = value << 8U | static_cast<std::uint8_t>(byte);
    return value;
  }

  void read_frame(const std::string& payload) {
    response& stream = streams[number_at(5)];
    const std::uint32_t type = number_at(3, 1);
    if (type == NGHTTP2_GOAWAY) goaway = number_at(13);
    if (type == NGHTTP2_GOAWAY) last_streams.push_back(number_at(9));
    if (type == NGHTTP2_PING) has_ping_after_goaway = goaway.has_value();
    if (type <= NGHTTP2_HEADERS)
      stream.has_ended = (number_at(4, 1) & NGHTTP2_FLAG_END_STREAM) != 0;
    if (type == NGHTTP2_RST_STREAM) stream.reset = number_at(9);
    if (type == NGHTTP2_WINDOW_UPDATE) stream.window_bytes += number_at(9);
    if (type == NGHTTP2_HEADERS) read_fields(payload, stream);
    if (type != NGHTTP2_DATA) return;
    stream.body_bytes += payload.size();
    if (stream.fields["content-type"] != "application/grpc") {
      stream.plain_body += payload;
      return;
    }
    stream.body.add(payload);
    while (const auto message = *stream.body.next(UINT32_MAX, grpc_encoding::gzip))
      stream.messages.push_back(*grpc_unpack(*message, UINT32_MAX));
  }

  void read_fields(std::string_view bytes, response& stream) {
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field{};
      const auto used = nghttp2_hd_inflate_hd2(inflater_.get(), &field, &flags,
                                               reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                               bytes.size(), 1);
      if (used < 0) throw std::logic_error("the server has sent broken headers");
      bytes.remove_prefix(static_cast<std::size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0)
        stream.fields[{field.name, field.name + field.namelen}] = {field.value,
                                                                   field.value + field.valuelen};
    }
    nghttp2_hd_inflate_end_headers(inflater_.get());
  }

  std::string unread_;
  std::unique_ptr<nghttp2_hd_inflater, void (*)(nghttp2_hd_inflater*)> inflater_{
      nullptr, &nghttp2_hd_inflate_del};
};

}  // namespace troupe::http::frames

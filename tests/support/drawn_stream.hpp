#pragma once

#include <troupe/support/text.hpp>

#include <algorithm>
#include <random>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::test {

/// A random serial protocol with a checksum. It shares no code with the search or the cutter.
class drawn_protocol {
 public:
  enum class family : std::uint8_t {
    mark_and_length,
    types_and_length,
    mark_and_size,
    long_mark,
    hdlc,
    slip,
    text,
    bare
  };
  static constexpr auto family_names =
      std::to_array<std::string_view>({"mark and length", "types and length", "mark and size",
                                       "long mark", "HDLC", "SLIP", "text", "checksum alone"});

  explicit drawn_protocol(std::uint64_t seed)
      : rng_(seed), family_(static_cast<family>(seed % family_names.size())) {
    constexpr auto names = std::to_array<std::string_view>(
        {"XOR", "SUM-8", "SUM-8 negated", "CRC-8/SMBUS", "CRC-8/MAXIM-DOW",
         "Fletcher-16 modulo 256", "CRC-16/MODBUS", "CRC-16/XMODEM", "CRC-16/X-25",
         "CRC-16/CCITT-FALSE", "CRC-32/ISO-HDLC"});
    const std::string_view name =
        names.at(family_ == family::bare ? between(6, 10) : between(0, 10));
    checksum_ =
        std::ranges::find(parser::checksum_catalogue(), name, &parser::named_checksum::name)->rule;
    little_endian_ = between(0, 1) == 1;
    mark_ = noise(family_ == family::long_mark ? between(3, 8) : between(1, 2));
    mark_[0] = static_cast<char>(between(1, 255));
    covers_mark_ = between(0, 1) == 1;
    length_width_ = family_ == family::mark_and_length ? between(1, 2) : 1;
    length_extra_ = between(0, 4);
    if (family_ == family::mark_and_length && between(0, 3) == 0)
      end_ = between(0, 1) == 0 ? "\r\n" : "\x16";
    const std::size_t fixed_size = between(4, 40);
    for (std::size_t count = between(2, 5); count > 0; --count) {
      std::string body = noise(family_ == family::mark_and_size ? fixed_size : between(3, 48));
      body[0] = static_cast<char>(between(1, 255));
      types_.push_back(std::move(body));
    }
    style_ = between(0, 2);
  }

  [[nodiscard]] std::string_view family_name() const {
    return family_names.at(static_cast<std::size_t>(family_));
  }
  std::size_t between(std::size_t min, std::size_t max) { return min + rng_() % (max - min + 1); }

  std::string noise(std::size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(rng_());
    return bytes;
  }

  std::string next_frame() {
    const std::string body = next_body();
    const std::string length = number(body.size() + length_extra_, length_width_);
    switch (family_) {
      case family::mark_and_length:
        return marked(concat(
                   {body.substr(0, length_extra_ % 2), length, body.substr(length_extra_ % 2)})) +
               end_;
      case family::types_and_length:
        return checked(concat({body.substr(0, 1), length, body.substr(1)}));
      case family::mark_and_size:
      case family::long_mark: return marked(body);
      case family::hdlc: return stuffed(checked(body), "~}", "}^}]");
      case family::slip: return stuffed(checked(body), "\xc0\xdb", "\xdb\xdc\xdb\xdd");
      case family::text: return sentence(body);
      case family::bare: break;
    }
    return checked(body);
  }

 private:
  // The data is random, or mostly constant, or mostly zero.
  std::string next_body() {
    std::string body = types_[between(0, types_.size() - 1)];
    for (std::size_t i = 1; i < body.size(); ++i) {
      if (style_ == 2) body[i] = 0;
      if (style_ == 0 || i % 4 == 1) body[i] = static_cast<char>(rng_());
    }
    return body;
  }

  [[nodiscard]] std::string number(std::size_t value, std::size_t width) const {
    std::string bytes;
    for (std::size_t i = 0; i < width; ++i) bytes += static_cast<char>(value >> (8 * i));
    if (!little_endian_) std::ranges::reverse(bytes);
    return bytes;
  }

  [[nodiscard]] std::string checked(const std::string& bytes) const {
    return bytes +
           number(parser::checksum_function(checksum_)(as_bytes(bytes)), checksum_.bits / 8);
  }

  [[nodiscard]] std::string marked(const std::string& bytes) const {
    return covers_mark_ ? checked(mark_ + bytes) : mark_ + checked(bytes);
  }

  // The first of the reserved bytes is the flag.
  static std::string stuffed(std::string_view bytes, std::string_view reserved,
                             std::string_view pairs) {
    std::string frame(1, reserved[0]);
    for (const char byte : bytes) {
      const std::size_t index = reserved.find(byte);
      frame += index == reserved.npos ? std::string_view(&byte, 1) : pairs.substr(2 * index, 2);
    }
    return frame + reserved[0];
  }

  static std::string sentence(std::string_view body) {
    constexpr std::string_view digits = "0123456789ABCDEF";
    std::string text = "$GP";
    for (const std::uint8_t byte : as_bytes(body.substr(0, 16)))
      text += concat({",", std::to_string(byte)});
    std::size_t sum = 0;
    for (const std::uint8_t byte : as_bytes(text).subspan(1)) sum ^= byte;
    return concat({text, "*", digits.substr(sum / 16, 1), digits.substr(sum % 16, 1), "\r\n"});
  }

  std::mt19937_64 rng_;
  family family_;
  checksum_relation checksum_;
  bool little_endian_ = false;
  bool covers_mark_ = false;
  std::string mark_;
  std::string end_;
  std::size_t length_width_ = 1;
  std::size_t length_extra_ = 0;
  std::size_t style_ = 0;
  std::vector<std::string> types_;
};

/// The end of a frame, then whole frames with noise before one in forty, cut at random into pieces.
struct drawn_stream {
  drawn_stream(drawn_protocol& protocol, std::size_t frame_count) {
    std::string bytes = protocol.next_frame();
    bytes.erase(0, protocol.between(2, bytes.size() - 1));
    while (frames.size() < frame_count) {
      if (protocol.between(1, 40) == 1) bytes += protocol.noise(protocol.between(1, 12));
      bytes += frames.emplace_back(protocol.next_frame());
    }
    const std::size_t max_piece = protocol.between(4, 200);
    for (std::size_t offset = 0; offset < bytes.size(); offset += pieces.back().size())
      sample.add(pieces.emplace_back(bytes.substr(offset, protocol.between(1, max_piece))));
  }

  std::vector<std::string> frames;
  std::vector<std::string> pieces;
  frames::stream_sample sample;
};

/// Returns the frames that a rule cuts, while the pieces arrive one by one.
inline std::vector<std::string> cut_frames(const frames::framing& rule,
                                           std::span<const std::string> pieces) {
  frames::frame_cutter cutter(rule);
  std::vector<std::string> found;
  for (const std::string& piece : pieces) {
    cutter.add(piece);
    while (const auto part = cutter.take(&piece == &pieces.back()))
      if (part->is_frame) found.emplace_back(part->bytes);
  }
  return found;
}

}  // namespace troupe::test

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::frames {
namespace {

std::uint32_t reflected_bits(std::uint32_t value, std::uint32_t bits) {
  std::uint32_t mirror = 0;
  for (std::uint32_t bit = 0; bit < bits; ++bit) mirror = mirror << 1U | (value >> bit & 1U);
  return mirror;
}

checksum_relation named_crc(std::uint32_t bits, std::uint32_t polynomial, std::uint32_t init,
                            bool reflected, std::uint32_t final_xor) {
  return {.kind = checksum_relation::algorithm::crc,
          .bits = bits,
          .polynomial = polynomial,
          .init = init,
          .reflected = reflected,
          .final_xor = final_xor};
}

// The names are those of the parser's catalogue, and a test compares the values. The common ones come first.
std::vector<running_checksum> make_running_checksums() {
  using enum checksum_relation::algorithm;
  constexpr std::size_t common_count = 16;
  const std::vector<std::pair<std::string_view, checksum_relation>> rules{
      {"XOR", {.kind = exclusive_or}},
      {"SUM-8", {.kind = sum}},
      {"SUM-8 negated", {.negated = true}},
      {"SUM-8 complemented", {.final_xor = 0xff}},
      {"SUM-16", {.bits = 16}},
      {"Fletcher-16 modulo 256", {.kind = fletcher, .bits = 16, .modulus = 256}},
      {"CRC-8/SMBUS", named_crc(8, 0x07, 0, false, 0)},
      {"CRC-8/MAXIM-DOW", named_crc(8, 0x31, 0, true, 0)},
      {"CRC-8/DVB-S2", named_crc(8, 0xd5, 0, false, 0)},
      {"CRC-16/MODBUS", named_crc(16, 0x8005, 0xffff, true, 0)},
      {"CRC-16/CCITT-FALSE", named_crc(16, 0x1021, 0xffff, false, 0)},
      {"CRC-16/XMODEM", named_crc(16, 0x1021, 0, false, 0)},
      {"CRC-16/X-25", named_crc(16, 0x1021, 0xffff, true, 0xffff)},
      {"CRC-16/KERMIT", named_crc(16, 0x1021, 0, true, 0)},
      {"CRC-16/ARC", named_crc(16, 0x8005, 0, true, 0)},
      {"CRC-32/ISO-HDLC", named_crc(32, 0x04c11db7, 0xffffffff, true, 0xffffffff)},
      {"XOR complemented", {.kind = exclusive_or, .init = 0xff}},
      {"SUM-16 negated", {.bits = 16, .negated = true}},
      {"SUM-16 complemented", {.bits = 16, .final_xor = 0xffff}},
      {"Fletcher-16", {.kind = fletcher, .bits = 16, .modulus = 255}},
      {"CRC-8/NRSC-5", named_crc(8, 0x31, 0xff, false, 0)},
      {"CRC-8/SAE-J1850", named_crc(8, 0x1d, 0xff, false, 0xff)},
      {"CRC-8/AUTOSAR", named_crc(8, 0x2f, 0xff, false, 0xff)},
      {"CRC-16/UMTS", named_crc(16, 0x8005, 0, false, 0)},
      {"CRC-16/USB", named_crc(16, 0x8005, 0xffff, true, 0xffff)},
      {"CRC-16/AUG-CCITT", named_crc(16, 0x1021, 0x1d0f, false, 0)},
      {"CRC-16/GENIBUS", named_crc(16, 0x1021, 0xffff, false, 0xffff)},
      {"CRC-16/MCRF4XX", named_crc(16, 0x1021, 0xffff, true, 0)},
      {"CRC-16/DNP", named_crc(16, 0x3d65, 0, true, 0xffff)},
      {"CRC-16/EN-13757", named_crc(16, 0x3d65, 0, false, 0xffff)},
      {"CRC-32/ISCSI", named_crc(32, 0x1edc6f41, 0xffffffff, true, 0xffffffff)},
      {"CRC-32/MPEG-2", named_crc(32, 0x04c11db7, 0xffffffff, false, 0)},
  };
  std::vector<running_checksum> checksums;
  checksums.reserve(rules.size());
  for (const auto& [name, rule] : rules)
    checksums.emplace_back(checksums.size(), name, rule, checksums.size() < common_count);
  return checksums;
}

const running_checksum& running_checksum_at(std::size_t index) {
  if (index >= running_checksums().size()) throw std::invalid_argument("there is no such checksum");
  return running_checksums()[index];
}

// The last block brings the zero that ends the frame.
std::string cobs_decoded(std::string_view frame) {
  std::string plain;
  frame.remove_prefix(std::min(frame.size(), frame.find_first_not_of('\0')));
  while (!frame.empty() && frame[0] != '\0') {
    const std::size_t code = as_bytes(frame)[0];
    plain += frame.substr(1, code - 1);
    frame.remove_prefix(std::min(code, frame.size()));
    if (code < 0xff || frame.size() == 1) plain += '\0';
  }
  return plain;
}

std::optional<char> escaped_byte(std::string_view pair, escaping escape) {
  if (escape == escaping::hdlc && pair.size() == 2 && pair[0] == '\x7d')
    return static_cast<char>(pair[1] ^ 0x20);
  if (escape == escaping::slip && pair == "\xdb\xdc") return '\xc0';
  if (escape == escaping::slip && pair == "\xdb\xdd") return '\xdb';
  if (escape == escaping::dle && pair == "\x10\x10") return '\x10';
  return std::nullopt;
}

bool has_only_zeros(std::string_view bytes) { return bytes.find_first_not_of('\0') == bytes.npos; }

}  // namespace

running_checksum::running_checksum(std::size_t index, std::string_view name,
                                   const checksum_relation& rule, bool is_common)
    : index_(index),
      name_(name),
      rule_(rule),
      reflected_init_(reflected_bits(rule.init, rule.bits)),
      is_common_(is_common) {
  if (rule.kind != checksum_relation::algorithm::crc) return;
  // NOLINTNEXTLINE(clang-analyzer-core.BitwiseShift): the rules above have 8 bits or more
  const std::uint32_t left_aligned = rule.polynomial << (32 - rule.bits);
  const std::uint32_t polynomial =
      rule.reflected ? reflected_bits(rule.polynomial, rule.bits) : left_aligned;
  for (std::uint32_t byte = 0; byte < table_.size(); ++byte) {
    std::uint32_t value = rule.reflected ? byte : byte << 24U;
    for (int bit = 0; bit < 8; ++bit)
      value = rule.reflected ? value >> 1U ^ (value & 1U) * polynomial
                             : value << 1U ^ (value >> 31U) * polynomial;
    table_[byte] = value;
  }
}

template <class Sink>
void running_checksum::run(std::string_view bytes, Sink sink) const {
  using enum checksum_relation::algorithm;
  const std::uint32_t mask = 0xffff'ffffU >> (32 - rule_.bits);
  const std::uint32_t final_xor = rule_.final_xor;
  const auto loop = [&](std::uint32_t state, std::uint32_t shift, auto step) {
    for (const std::uint8_t byte : as_bytes(bytes)) {
      state = step(state, byte);
      sink((state >> shift ^ final_xor) & mask);
    }
  };
  using word = std::uint32_t;
  if (rule_.kind == crc && rule_.reflected) {
    loop(reflected_init_, 0,
         [&](word state, word byte) { return state >> 8U ^ table_[(state ^ byte) & 0xffU]; });
  } else if (rule_.kind == crc) {
    loop(rule_.init << (32 - rule_.bits), 32 - rule_.bits,
         [&](word state, word byte) { return state << 8U ^ table_[state >> 24U ^ byte]; });
  } else if (rule_.kind == fletcher) {
    const auto reduced = [modulus = rule_.modulus](word value) {
      return value >= modulus ? value - modulus : value;
    };
    loop(rule_.init, 0, [&](word state, word byte) {
      const word low = reduced((state & 0xffU) + byte);
      return reduced((state >> 8U) + low) << 8U | low;
    });
  } else if (rule_.kind == exclusive_or) {
    loop(rule_.init, 0, [](word state, word byte) { return state ^ byte; });
  } else {
    const word sign = rule_.negated ? ~word{0} : 1;
    loop(rule_.init, 0, [sign](word state, word byte) { return state + sign * byte; });
  }
}

void running_checksum::of_prefixes(std::string_view bytes, std::span<std::uint32_t> values) const {
  run(bytes, [next = values.begin()](std::uint32_t value) mutable { *next++ = value; });
}

std::uint32_t running_checksum::of(std::string_view bytes) const {
  std::uint32_t last = 0;
  run(bytes, [&last](std::uint32_t value) { last = value; });
  return last;
}

std::span<const running_checksum> running_checksums() {
  static const std::vector<running_checksum> checksums = make_running_checksums();
  return checksums;
}

std::string unescaped(std::string_view frame, escaping escape) {
  if (escape == escaping::cobs) return cobs_decoded(frame);
  std::string plain;
  for (std::size_t i = 0; i < frame.size(); ++i) {
    const std::string_view pair = frame.substr(i, 2);
    const std::optional<char> byte = escaped_byte(pair, escape);
    plain += byte.value_or(frame[i]);
    if (byte) ++i;
  }
  return plain;
}

frame_check::frame_check(const checksum_field& field, escaping escape)
    : field_(field), algorithm_(&running_checksum_at(field.algorithm)), escape_(escape) {}

std::optional<std::uint32_t> frame_check::stored(std::string_view bytes) const {
  if (!field_.is_hex) return read_unsigned(bytes, field_.little_endian);
  std::uint32_t value = 0;
  for (const char digit : bytes) {
    if (hex_digit_value(digit) < 0) return std::nullopt;
    value = value << 4U | static_cast<std::uint32_t>(hex_digit_value(digit));
  }
  return value;
}

std::optional<std::uint32_t> frame_check::plain_value(std::string_view frame) const {
  const std::size_t tail = field_bytes() + field_.trailing_bytes;
  if (frame.size() < field_.from + 1 + field_.gap_bytes + tail) return std::nullopt;
  const std::size_t offset = frame.size() - tail;
  const std::optional<std::uint32_t> sent = stored(frame.substr(offset, field_bytes()));
  const std::string_view covered =
      frame.substr(field_.from, offset - field_.gap_bytes - field_.from);
  if (!sent || sent != algorithm_->of(covered) || has_only_zeros(frame)) return std::nullopt;
  return sent;
}

std::optional<std::uint32_t> frame_check::value(std::string_view frame) const {
  return escape_ == escaping::none ? plain_value(frame) : plain_value(unescaped(frame, escape_));
}

std::size_t frame_check::first_end(std::string_view bytes) const {
  bytes = bytes.substr(0, max_sought_bytes);
  const std::size_t tail = field_.gap_bytes + field_bytes() + field_.trailing_bytes;
  if (bytes.size() < field_.from + tail + 2) return 0;
  std::array<std::uint32_t, max_sought_bytes> values{};
  const std::string_view covered = bytes.substr(field_.from, bytes.size() - field_.from - tail);
  // Most frames are short, so the rest is computed only when it is needed.
  constexpr std::size_t short_bytes = 48;
  algorithm_->of_prefixes(covered.substr(0, short_bytes), values);
  for (std::size_t count = 2; count <= covered.size(); ++count) {
    if (count == short_bytes + 1) algorithm_->of_prefixes(covered, values);
    const std::size_t size = field_.from + count + tail;
    const auto sent = stored(bytes.substr(field_.from + count + field_.gap_bytes, field_bytes()));
    if (sent != values[count - 1] || !holds(bytes.substr(0, size))) continue;
    // A CRC whose last byte is zero also holds one byte earlier.
    return size < bytes.size() && holds(bytes.substr(0, size + 1)) ? size + 1 : size;
  }
  return 0;
}

std::size_t frame_check::last_end(std::string_view bytes) const {
  // Most bytes have no end at all, and a quicker pass shows that.
  return first_end(bytes) == 0 ? 0 : all_ends(bytes).back();
}

std::vector<std::size_t> frame_check::all_ends(std::string_view bytes) const {
  bytes = bytes.substr(0, max_sought_bytes);
  const std::size_t tail = field_.gap_bytes + field_bytes() + field_.trailing_bytes;
  std::vector<std::size_t> sizes;
  if (bytes.size() <= field_.from + tail) return sizes;
  std::array<std::uint32_t, max_sought_bytes> values{};
  const std::string_view covered = bytes.substr(field_.from, bytes.size() - field_.from - tail);
  algorithm_->of_prefixes(covered, values);
  for (std::size_t count = 1; count <= covered.size(); ++count) {
    const std::size_t size = field_.from + count + tail;
    const auto sent = stored(bytes.substr(field_.from + count + field_.gap_bytes, field_bytes()));
    if (sent == values[count - 1] && holds(bytes.substr(0, size))) sizes.push_back(size);
  }
  return sizes;
}

}  // namespace troupe::frames

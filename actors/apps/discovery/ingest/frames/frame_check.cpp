#include "actors/apps/discovery/ingest/frames/frame_check.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"

namespace troupe::frames {
namespace {

std::vector<running_checksum> make_running_checksums() {
  constexpr auto common = std::to_array<std::string_view>(
      {"XOR", "SUM-8", "SUM-8 negated", "SUM-8 complemented", "SUM-16", "Fletcher-16 modulo 256",
       "CRC-8/SMBUS", "CRC-8/MAXIM-DOW", "CRC-8/DVB-S2", "CRC-16/MODBUS", "CRC-16/CCITT-FALSE",
       "CRC-16/XMODEM", "CRC-16/X-25", "CRC-16/KERMIT", "CRC-16/ARC", "CRC-32/ISO-HDLC"});
  constexpr auto others = std::to_array<std::string_view>(
      {"XOR complemented", "SUM-16 negated", "SUM-16 complemented", "Fletcher-16", "CRC-8/NRSC-5",
       "CRC-8/SAE-J1850", "CRC-8/AUTOSAR", "CRC-16/UMTS", "CRC-16/USB", "CRC-16/AUG-CCITT",
       "CRC-16/GENIBUS", "CRC-16/MCRF4XX", "CRC-16/DNP", "CRC-16/EN-13757", "CRC-32/ISCSI",
       "CRC-32/MPEG-2"});
  std::vector<running_checksum> checksums;
  checksums.reserve(common.size() + others.size());
  for (const std::string_view name : common) checksums.emplace_back(algorithm_of(name), true);
  for (const std::string_view name : others) checksums.emplace_back(algorithm_of(name), false);
  return checksums;
}

// Whether `running_checksum::run` has a step for it.
bool takes_one_pass(const checksum_relation& rule) {
  using enum checksum_relation::algorithm;
  if (rule.kind == crc) return rule.unsent_zeros == 0;
  if (rule.kind == fletcher) return rule.bits == 16 && rule.modulus >= 255;
  if (rule.kind == sum) return rule.bits >= 8 && rule.modulus == 0 && !rule.reflected;
  return rule.kind == exclusive_or;
}

byte_order order_of(const checksum_field& field) {
  return field.little_endian ? byte_order::little : byte_order::big;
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

const checksum_relation& algorithm_of(std::string_view name) {
  const auto catalogue = parser::checksum_catalogue();
  const auto entry = std::ranges::find(catalogue, name, &parser::named_checksum::name);
  if (entry == catalogue.end()) throw std::invalid_argument("there is no such checksum");
  return entry->rule;
}

running_checksum::running_checksum(const checksum_relation& rule, bool is_common)
    : rule_(rule),
      function_(rule),
      reflected_init_(parser::reflect(rule.init, rule.bits)),
      takes_one_pass_(takes_one_pass(rule)),
      is_common_(is_common && takes_one_pass_) {
  if (rule.kind != checksum_relation::algorithm::crc) return;
  // NOLINTNEXTLINE(clang-analyzer-core.BitwiseShift): a CRC has 8 bits or more
  const std::uint32_t left_aligned = rule.polynomial << (32 - rule.bits);
  const std::uint32_t polynomial =
      rule.reflected ? parser::reflect(rule.polynomial, rule.bits) : left_aligned;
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
    loop(sign * rule_.init, 0, [sign](word state, word byte) { return state + sign * byte; });
  }
}

void running_checksum::of_prefixes(std::string_view bytes, std::span<std::uint32_t> values) const {
  if (takes_one_pass_)
    return run(bytes, [next = values.begin()](std::uint32_t value) mutable { *next++ = value; });
  for (std::size_t i = 0; i < bytes.size(); ++i) values[i] = of(bytes.substr(0, i + 1));
}

std::uint32_t running_checksum::of(std::string_view bytes) const {
  return function_(as_bytes(bytes));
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
    : field_(field), escape_(escape) {
  const auto known =
      std::ranges::find(running_checksums(), field.algorithm, &running_checksum::rule);
  if (known == running_checksums().end())
    own_algorithm_ = std::make_shared<running_checksum>(field.algorithm, false);
  algorithm_ = own_algorithm_ ? own_algorithm_.get() : &*known;
}

std::optional<std::uint32_t> frame_check::stored(std::string_view bytes) const {
  if (field_.written == checksum_relation::encoding::binary)
    return read_unsigned(bytes, field_.little_endian);
  const std::optional<std::uint64_t> value =
      parser::stored_checksum({.bits = algorithm_->rule().bits, .written = field_.written},
                              as_bytes(bytes), order_of(field_));
  return value ? std::optional(static_cast<std::uint32_t>(*value)) : std::nullopt;
}

// The parser knows how a checksum that may stand within its own range is computed.
std::optional<std::uint32_t> frame_check::value_within_range(std::string_view frame) const {
  const std::size_t tail = field_bytes() + field_.trailing_bytes;
  if (frame.size() < field_.offset.value_or(0) + tail) return std::nullopt;
  const std::size_t offset = field_.offset.value_or(frame.size() - tail);
  checksum_relation rule = algorithm_->rule();
  rule.from = static_cast<std::uint32_t>(field_.from);
  rule.skip_at_end = static_cast<std::uint32_t>(field_.trailing_bytes);
  rule.written = field_.written;
  rule.ends_at_field = field_.covers_only_header;
  if (parser::covered_bytes(rule, as_bytes(frame), offset).empty() || has_only_zeros(frame) ||
      !parser::checksum_holds(rule, as_bytes(frame), offset, field_bytes(), order_of(field_)))
    return std::nullopt;
  return stored(frame.substr(offset, field_bytes()));
}

std::optional<std::uint32_t> frame_check::plain_value(std::string_view frame) const {
  if (!follows_range()) return value_within_range(frame);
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
  if (!follows_range()) {
    const std::vector<std::size_t> sizes = all_ends(bytes);
    return sizes.empty() ? 0 : sizes.front();
  }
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
  if (follows_range()) algorithm_->of_prefixes(covered, values);
  for (std::size_t count = 1; count <= covered.size(); ++count) {
    const std::size_t size = field_.from + count + tail;
    const auto sent = stored(bytes.substr(field_.from + count + field_.gap_bytes, field_bytes()));
    const bool may_hold = !follows_range() || sent == values[count - 1];
    if (may_hold && holds(bytes.substr(0, size))) sizes.push_back(size);
  }
  return sizes;
}

}  // namespace troupe::frames

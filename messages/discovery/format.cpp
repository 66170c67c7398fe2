#include <troupe/discovery/format.hpp>

namespace troupe {

std::string_view to_string(field_kind kind) noexcept {
  switch (kind) {
    case field_kind::constant: return "constant";
    case field_kind::enumeration: return "enumeration";
    case field_kind::flags: return "flags";
    case field_kind::length: return "length";
    case field_kind::count: return "count";
    case field_kind::sequence: return "sequence";
    case field_kind::checksum: return "checksum";
    case field_kind::timestamp: return "timestamp";
    case field_kind::id: return "id";
    case field_kind::ipv4: return "ipv4";
    case field_kind::ipv6: return "ipv6";
    case field_kind::mac: return "mac";
    case field_kind::number: return "number";
    case field_kind::real: return "real";
    case field_kind::text: return "text";
    case field_kind::opaque: return "opaque";
    case field_kind::padding: return "padding";
  }
  return "unknown";
}

std::string_view to_string(checksum_relation::algorithm algorithm) noexcept {
  using enum checksum_relation::algorithm;
  switch (algorithm) {
    case sum: return "sum";
    case exclusive_or: return "xor";
    case crc: return "crc";
    case shift: return "shift";
    case internet: return "internet";
    case fletcher: return "fletcher";
    case adler: return "adler";
    case nibble_sum: return "sum of nibbles";
    case nibble_xor: return "xor of nibbles";
    case crc_byte: return "byte of a crc";
    case digest: return "digest";
    case backward_digest: return "backward digest";
  }
  return "unknown";
}

std::string_view to_string(checksum_relation::encoding encoding) noexcept {
  using enum checksum_relation::encoding;
  switch (encoding) {
    case binary: return "binary";
    case bcd: return "decimal digits";
    case hex: return "hex";
    case hex_message: return "hex of every byte";
    case low_bits: return "low bits";
    case high_bits: return "high bits";
  }
  return "unknown";
}

}  // namespace troupe

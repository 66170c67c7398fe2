#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <tuple>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::parser {

namespace {

using algorithm = checksum_relation::algorithm;

constexpr checksum_relation forward_crc(std::uint32_t bits, std::uint32_t polynomial,
                                        std::uint32_t init, std::uint32_t final_xor) {
  return {.kind = algorithm::crc,
          .bits = bits,
          .polynomial = polynomial,
          .init = init,
          .final_xor = final_xor};
}

constexpr checksum_relation reflected_crc(std::uint32_t bits, std::uint32_t polynomial,
                                          std::uint32_t init, std::uint32_t final_xor) {
  auto rule = forward_crc(bits, polynomial, init, final_xor);
  rule.reflected = true;
  return rule;
}

constexpr auto catalogue = std::to_array<named_checksum>({
    {"XOR", {.kind = algorithm::exclusive_or}, 0x31},
    {"SUM-8", {}, 0xdd},
    {"SUM-8 negated", {.negated = true}, 0x23},
    {"SUM-8 complemented", {.final_xor = 0xff}, 0x22},
    {"XOR complemented", {.kind = algorithm::exclusive_or, .init = 0xff}, 0xce},
    {"SUM modulo 100", {.modulus = 100}, 77},
    {"SUM modulo 128", {.modulus = 128}, 0x5d},
    {"SUM modulo 128 negated", {.negated = true, .modulus = 128}, 0x23},
    {"SUM modulo 255", {.modulus = 255}, 0xde},
    {"SUM-16", {.bits = 16}, 0x01dd},
    {"SUM-16 negated", {.bits = 16, .negated = true}, 0xfe23},
    {"SUM-16 complemented", {.bits = 16, .final_xor = 0xffff}, 0xfe22},
    {"Internet checksum", {.kind = algorithm::internet, .bits = 16}, 0xf62a},
    {"Fletcher-16", {.kind = algorithm::fletcher, .bits = 16, .modulus = 255}, 0x1ede},
    {"Fletcher-16 modulo 256", {.kind = algorithm::fletcher, .bits = 16, .modulus = 256}, 0x15dd},
    {"SUM-32", {.bits = 32}, 0x01dd},
    {"Adler-32", {.kind = algorithm::adler, .bits = 32, .init = 1, .modulus = 65521}, 0x091e01de},
    {"CRC-8/SMBUS", forward_crc(8, 0x07, 0, 0), 0xf4},
    {"CRC-8/MAXIM-DOW", reflected_crc(8, 0x31, 0, 0), 0xa1},
    {"CRC-8/NRSC-5", forward_crc(8, 0x31, 0xff, 0), 0xf7},
    {"CRC-8/SAE-J1850", forward_crc(8, 0x1d, 0xff, 0xff), 0x4b},
    {"CRC-8/AUTOSAR", forward_crc(8, 0x2f, 0xff, 0xff), 0xdf},
    {"CRC-8/DVB-S2", forward_crc(8, 0xd5, 0, 0), 0xbc},
    {"CRC-8/WCDMA", reflected_crc(8, 0x9b, 0, 0), 0x25},
    {"CRC-8/ROHC", reflected_crc(8, 0x07, 0xff, 0), 0xd0},
    {"CRC-8/BLUETOOTH", reflected_crc(8, 0xa7, 0, 0), 0x26},
    {"CRC-8/CDMA2000", forward_crc(8, 0x9b, 0xff, 0), 0xda},
    {"CRC-8/DARC", reflected_crc(8, 0x39, 0, 0), 0x15},
    {"CRC-8/GSM-A", forward_crc(8, 0x1d, 0, 0), 0x37},
    {"CRC-8/GSM-B", forward_crc(8, 0x49, 0, 0xff), 0x94},
    {"CRC-8/HITAG", forward_crc(8, 0x1d, 0xff, 0), 0xb4},
    {"CRC-8/I-432-1", forward_crc(8, 0x07, 0, 0x55), 0xa1},
    {"CRC-8/I-CODE", forward_crc(8, 0x1d, 0xfd, 0), 0x7e},
    {"CRC-8/LTE", forward_crc(8, 0x9b, 0, 0), 0xea},
    {"CRC-8/MIFARE-MAD", forward_crc(8, 0x1d, 0xc7, 0), 0x99},
    {"CRC-8/OPENSAFETY", forward_crc(8, 0x2f, 0, 0), 0x3e},
    {"CRC-8/TECH-3250", reflected_crc(8, 0x1d, 0xff, 0), 0x97},
    {"CRC-16/MODBUS", reflected_crc(16, 0x8005, 0xffff, 0), 0x4b37},
    {"CRC-16/CCITT-FALSE", forward_crc(16, 0x1021, 0xffff, 0), 0x29b1},
    {"CRC-16/XMODEM", forward_crc(16, 0x1021, 0, 0), 0x31c3},
    {"CRC-16/X-25", reflected_crc(16, 0x1021, 0xffff, 0xffff), 0x906e},
    {"CRC-16/KERMIT", reflected_crc(16, 0x1021, 0, 0), 0x2189},
    {"CRC-16/ARC", reflected_crc(16, 0x8005, 0, 0), 0xbb3d},
    {"CRC-16/UMTS", forward_crc(16, 0x8005, 0, 0), 0xfee8},
    {"CRC-16/USB", reflected_crc(16, 0x8005, 0xffff, 0xffff), 0xb4c8},
    {"CRC-16/AUG-CCITT", forward_crc(16, 0x1021, 0x1d0f, 0), 0xe5cc},
    {"CRC-16/GENIBUS", forward_crc(16, 0x1021, 0xffff, 0xffff), 0xd64e},
    {"CRC-16/MCRF4XX", reflected_crc(16, 0x1021, 0xffff, 0), 0x6f91},
    {"CRC-16/DNP", reflected_crc(16, 0x3d65, 0, 0xffff), 0xea82},
    {"CRC-16/EN-13757", forward_crc(16, 0x3d65, 0, 0xffff), 0xc2b7},
    {"CRC-16/MAXIM-DOW", reflected_crc(16, 0x8005, 0, 0xffff), 0x44c2},
    {"CRC-16/CDMA2000", forward_crc(16, 0xc867, 0xffff, 0), 0x4c06},
    {"CRC-16/CMS", forward_crc(16, 0x8005, 0xffff, 0), 0xaee7},
    {"CRC-16/DDS-110", forward_crc(16, 0x8005, 0x800d, 0), 0x9ecf},
    {"CRC-16/DECT-R", forward_crc(16, 0x0589, 0, 0x0001), 0x007e},
    {"CRC-16/DECT-X", forward_crc(16, 0x0589, 0, 0), 0x007f},
    {"CRC-16/GSM", forward_crc(16, 0x1021, 0, 0xffff), 0xce3c},
    {"CRC-16/ISO-IEC-14443-3-A", reflected_crc(16, 0x1021, 0xc6c6, 0), 0xbf05},
    {"CRC-16/LJ1200", forward_crc(16, 0x6f63, 0, 0), 0xbdf4},
    {"CRC-16/M17", forward_crc(16, 0x5935, 0xffff, 0), 0x772b},
    {"CRC-16/NRSC-5", reflected_crc(16, 0x080b, 0xffff, 0), 0xa066},
    {"CRC-16/OPENSAFETY-A", forward_crc(16, 0x5935, 0, 0), 0x5d38},
    {"CRC-16/OPENSAFETY-B", forward_crc(16, 0x755b, 0, 0), 0x20fe},
    {"CRC-16/PROFIBUS", forward_crc(16, 0x1dcf, 0xffff, 0xffff), 0xa819},
    {"CRC-16/RIELLO", reflected_crc(16, 0x1021, 0xb2aa, 0), 0x63d0},
    {"CRC-16/T10-DIF", forward_crc(16, 0x8bb7, 0, 0), 0xd0db},
    {"CRC-16/TELEDISK", forward_crc(16, 0xa097, 0, 0), 0x0fb3},
    {"CRC-16/TMS37157", reflected_crc(16, 0x1021, 0x89ec, 0), 0x26b1},
    {"CRC-32/ISO-HDLC", reflected_crc(32, 0x04c11db7, 0xffffffff, 0xffffffff), 0xcbf43926},
    {"CRC-32/ISCSI", reflected_crc(32, 0x1edc6f41, 0xffffffff, 0xffffffff), 0xe3069283},
    {"CRC-32/MPEG-2", forward_crc(32, 0x04c11db7, 0xffffffff, 0), 0x0376e6e7},
    {"CRC-32/BZIP2", forward_crc(32, 0x04c11db7, 0xffffffff, 0xffffffff), 0xfc891918},
    {"CRC-32/JAMCRC", reflected_crc(32, 0x04c11db7, 0xffffffff, 0), 0x340bc6d9},
    {"CRC-32/AIXM", forward_crc(32, 0x814141ab, 0, 0), 0x3010bf7f},
    {"CRC-32/AUTOSAR", reflected_crc(32, 0xf4acfb13, 0xffffffff, 0xffffffff), 0x1697d06a},
    {"CRC-32/BASE91-D", reflected_crc(32, 0xa833982b, 0xffffffff, 0xffffffff), 0x87315576},
    {"CRC-32/CD-ROM-EDC", reflected_crc(32, 0x8001801b, 0, 0), 0x6ec2edc4},
    {"CRC-32/CKSUM", forward_crc(32, 0x04c11db7, 0, 0xffffffff), 0x765e7680},
    {"CRC-32/MEF", reflected_crc(32, 0x741b8cd7, 0xffffffff, 0), 0xd2c22f51},
    {"CRC-32/XFER", forward_crc(32, 0x000000af, 0, 0), 0xbd0be338},
    {"CRC-24/LTE-A", forward_crc(24, 0x864cfb, 0, 0), 0xcde703},
    {"CRC-24/OPENPGP", forward_crc(24, 0x864cfb, 0xb704ce, 0), 0x21cf02},
    {"CRC-24/LTE-B", forward_crc(24, 0x800063, 0, 0), 0x23ef52},
    {"CRC-24/BLE", reflected_crc(24, 0x00065b, 0x555555, 0), 0xc25a56},
});

/// Returns the bytes that change a CRC by `difference` if they replace its unsent zeros. As polynomials,
/// they are the difference divided by x to the power of `bits`.
std::optional<std::string> unsent_bytes(const checksum_relation& rule, std::uint32_t difference) {
  auto value = rule.reflected ? reflect(difference, rule.bits) : difference;
  for (std::uint32_t bit = 0; bit < rule.bits; ++bit)
    value = value >> 1U ^ (value & 1U) * (rule.polynomial >> 1U | 1U << (rule.bits - 1));
  std::string bytes(rule.unsent_zeros, 0);
  for (auto index = bytes.size(); index-- > 0; value >>= 8U)
    bytes[index] = static_cast<char>(rule.reflected ? reflect(value & 0xffU, 8) : value);
  return value == 0 ? std::optional(bytes) : std::nullopt;
}

/// Returns for example "low byte of CRC-16/XMODEM". The rule has no range.
std::string crc_byte_name(const checksum_relation& rule) {
  std::string part =
      concat({"bits ", std::to_string(rule.crc_shift), " to ", std::to_string(rule.crc_shift + 7)});
  if (rule.crc_shift == 0) part = "low byte";
  if (rule.crc_shift + 8 == rule.crc_bits) part = "high byte";
  for (const auto& entry : catalogue)
    if (entry.rule.kind == algorithm::crc && byte_of_crc(entry.rule, rule.crc_shift) == rule)
      return concat({part, " of ", entry.name});
  return concat({part, " of a ", std::to_string(rule.crc_bits), "-bit crc (",
                 checksum_parameters(rule), ")"});
}

std::string digest_parameters(const checksum_relation& rule) {
  const auto hex = [&](std::uint32_t value) { return hex_number(value, rule.bits / 4); };
  return concat(
      {"key 0x", hex(rule.init), ", generator 0x", hex(rule.polynomial),
       rule.reflected ? ", lowest bit first, shifts left" : ", highest bit first, shifts right",
       rule.final_xor != 0 ? ", final XOR 0x" + hex(rule.final_xor) : ""});
}

}  // namespace

std::span<const named_checksum> checksum_catalogue() { return catalogue; }

std::optional<std::string> name_with_unsent_bytes(const checksum_relation& rule) {
  // More bytes than the CRC has cannot be told from others.
  if (rule.unsent_zeros == 0 || rule.unsent_zeros > rule.bits / 8) return std::nullopt;
  const auto register_of = [](const checksum_relation& crc) {
    return std::tuple(crc.kind, crc.bits, crc.polynomial, crc.init, crc.reflected);
  };
  for (const auto& entry : catalogue) {
    if (register_of(entry.rule) != register_of(rule)) continue;
    if (const auto bytes = unsent_bytes(rule, rule.final_xor ^ entry.rule.final_xor))
      return concat({entry.name, " (going on over the unsent ",
                     bytes->size() == 1 ? "byte " : "bytes ", to_hex(as_bytes(*bytes), " "), ")"});
  }
  return std::nullopt;
}

std::string checksum_name(const checksum_relation& rule) {
  if (auto name = name_with_unsent_bytes(rule)) return *std::move(name);
  auto bare = rule;
  bare.ends_at_field = false;
  bare.from = bare.skip_at_end = 0;
  bare.written = checksum_relation::encoding::binary;
  if (rule.kind == algorithm::crc_byte) return crc_byte_name(bare);
  for (const auto& entry : catalogue)
    if (entry.rule == bare) return std::string(entry.name);
  return concat({std::to_string(rule.bits), "-bit ", to_string(rule.kind), " (",
                 checksum_parameters(rule), ")"});
}

std::string checksum_parameters(const checksum_relation& rule) {
  if (is_digest(rule)) return digest_parameters(rule);
  std::vector<std::string> parts;
  const auto add = [&](std::string_view name, std::uint32_t value, std::uint32_t bits) {
    parts.push_back(concat({name, " 0x", hex_number(value, (bits + 3) / 4)}));
  };
  const checksum_relation whole = uncut(rule);
  const bool is_crc = whole.kind == algorithm::crc;
  if (rule.polynomial != 0) add("polynomial", rule.polynomial, whole.bits);
  add("init", rule.init, whole.bits);
  if (is_crc) parts.emplace_back(rule.reflected ? "reflected" : "not reflected");
  if (!is_crc && rule.reflected) parts.emplace_back("lowest bit first");
  if (rule.unsent_zeros > 0)
    parts.push_back(concat({"unsent zeros at the end: ", std::to_string(rule.unsent_zeros)}));
  if (rule.negated) parts.emplace_back("negated");
  if (rule.modulus != 0) parts.push_back(concat({"modulo ", std::to_string(rule.modulus)}));
  if (is_crc || rule.final_xor != 0) add("final XOR", rule.final_xor, rule.bits);
  return join(parts, ", ");
}

std::string describe(const checksum_relation& rule) {
  std::vector<std::string> skipped;
  if (rule.from > 0) skipped.push_back(concat({"the first ", std::to_string(rule.from)}));
  if (rule.skip_at_end > 0 && !rule.ends_at_field)
    skipped.push_back(concat({"the last ", std::to_string(rule.skip_at_end)}));
  constexpr std::array<std::string_view, 6> encodings{"",
                                                      ", as BCD",
                                                      ", as hex digits",
                                                      ", decoded from hex digits",
                                                      ", in the low bits of a byte",
                                                      ", in the high bits of a byte"};
  return concat({checksum_name(rule), " of all bytes", rule.ends_at_field ? " before it" : "",
                 skipped.empty() ? "" : " but ", join(skipped, " and "),
                 encodings.at(static_cast<std::size_t>(rule.written))});
}

}  // namespace troupe::parser

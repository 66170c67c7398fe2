// Writes the types of a .ksy file that verify checksums.
//
// Expressions of Kaitai Struct have no loops. A repeated attribute takes their place: each of its
// items is a *step* that reads one byte and gets the state of the step before it as parameters.
// Integers have 32 bits and a sign in some target languages, so every shift to the right and the
// final comparison are masked.

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <bit>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/kaitai_writer.hpp"

namespace troupe::parser {

namespace {

using checksum_algorithm = checksum_relation::algorithm;
using checksum_encoding = checksum_relation::encoding;

std::string hex_literal(std::uint32_t value) { return concat({"0x", hex_number(value)}); }

void add_value(kaitai_type& type, std::string_view name, const std::string& expression) {
  type.instance(name, {"value: " + parser::quoted(expression)});
}

/// Returns the number of bytes on the wire for one byte of the stored checksum.
std::uint32_t stored_unit(const checksum_relation& rule) {
  return rule.written == checksum_encoding::hex || rule.written == checksum_encoding::hex_message
             ? 2
             : 1;
}

/// Returns an expression for a function that is linear in the bits of `value`. `image_of` gives its result
/// for a single bit.
template <class Image>
std::string linear_function(std::string_view value, std::uint32_t bits, Image image_of) {
  std::vector<std::string> terms;
  for (std::uint32_t bit = 0; bit < bits; ++bit)
    terms.push_back(concat({"(((", value, " >> ", std::to_string(bit), ") & 1) != 0 ? ",
                            hex_literal(image_of(1U << bit)), " : 0)"}));
  return concat({"(", join(terms, " ^ "), ")"});
}

std::string reversed_bits(std::string_view value, std::uint32_t bits) {
  return linear_function(value, bits, [&](std::uint32_t bit) { return reflect(bit, bits); });
}

/// Returns an expression for the value of a hexadecimal character, which is 16 if it is none.
std::string hex_digit_value(const std::string& character) {
  const auto lower = concat({"(", character, " | 32)"});
  return concat({character, " >= 48 and ", character, " <= 57 ? ", character, " - 48 : ", lower,
                 " >= 97 and ", lower, " <= 102 ? ", lower, " - 87 : 16"});
}

/// Adds the instance `sum`, the register of a CRC after `octet`. The table of the usual algorithm is
/// linear, so its entry is the XOR of the entries for the bits of its index.
void add_crc_step(kaitai_type& step, const checksum_relation& rule) {
  auto plain = rule;
  plain.init = plain.final_xor = plain.unsent_zeros = 0;
  const checksum_function table_entry(plain);
  const auto kept_bits = hex_literal(all_ones(rule.bits) >> 8U);
  add_value(step, "row",
            rule.reflected
                ? "(before ^ octet) & 0xff"
                : concat({"((before >> ", std::to_string(rule.bits - 8), ") ^ octet) & 0xff"}));
  const auto kept = rule.reflected ? concat({"((before >> 8) & ", kept_bits, ")"})
                                   : concat({"((before & ", kept_bits, ") << 8)"});
  const auto entry = linear_function("row", 8, [&](std::uint32_t bit) {
    return table_entry(std::array{static_cast<std::uint8_t>(bit)});
  });
  add_value(step, "sum", concat({kept, " ^ ", entry}));
}

/// Adds the instance `sum` of a digest, and returns an expression for `second_sum`, which is its next key.
/// A backward digest cannot begin at the last byte here. Each byte gets the first key instead, and the sum
/// of the bytes before it moves on as their keys would.
std::string add_digest_step(kaitai_type& step, const checksum_relation& rule) {
  const bool is_backward = rule.kind == checksum_algorithm::backward_digest;
  const auto kept_bits = hex_literal(all_ones(rule.bits) >> 1U);
  std::string key = is_backward ? "before" : "second_before";
  std::string sum = "before";
  for (std::uint32_t bit = 0; bit < 8; ++bit) {
    sum += concat({" ^ ((octet & ", std::to_string(rule.reflected ? 1U << bit : 128U >> bit),
                   ") != 0 ? ", key, " : 0)"});
    const auto kept = rule.reflected ? concat({"((", key, " & ", kept_bits, ") << 1)"})
                                     : concat({"((", key, " >> 1) & ", kept_bits, ")"});
    const auto next =
        concat({kept, " ^ (((", key, " >> ", std::to_string(rule.reflected ? rule.bits - 1 : 0),
                ") & 1) != 0 ? ", hex_literal(rule.polynomial), " : 0)"});
    key = "shifted_" + std::to_string(bit + 1);
    add_value(step, key, next);
  }
  if (is_backward) {
    const checksum_function digest(rule);
    sum = concat({key, " ^ ", linear_function("octet", 8, [&](std::uint32_t bit) {
                    return digest(std::array{static_cast<std::uint8_t>(bit)}) ^ rule.final_xor;
                  })});
  }
  add_value(step, "sum", sum);
  return is_backward ? "0" : key;
}

/// Adds the instances `sum` and `second_sum`, which follow from `before`, `second_before` and `octet`.
void add_sums(kaitai_type& step, const checksum_relation& rule) {
  const auto reduced = rule.modulus == 0 ? concat({" & ", hex_literal(all_ones(rule.bits))})
                                         : concat({" % ", std::to_string(rule.modulus)});
  const auto term = rule.reflected ? reversed_bits("octet", 8) : "octet";
  std::string second_sum = "0";
  switch (rule.kind) {
    case checksum_algorithm::crc:
    case checksum_algorithm::crc_byte: add_crc_step(step, uncut(rule)); break;
    case checksum_algorithm::digest:
    case checksum_algorithm::backward_digest: second_sum = add_digest_step(step, rule); break;
    case checksum_algorithm::exclusive_or: add_value(step, "sum", "before ^ octet"); break;
    case checksum_algorithm::shift:
      add_value(step, "sum",
                concat({"((before & ", hex_literal(all_ones(rule.bits) >> 1U),
                        ") << 1) ^ (((before >> ", std::to_string(rule.bits - 1), ") & 1) != 0 ? ",
                        hex_literal(rule.polynomial), " : 0) ^ octet"}));
      break;
    case checksum_algorithm::internet:
      add_value(step, "carried", "before + (position % 2 == 0 ? octet * 256 : octet)");
      add_value(step, "sum", "(carried & 0xffff) + (carried >> 16)");
      break;
    case checksum_algorithm::fletcher:
    case checksum_algorithm::adler: second_sum = "(second_before + sum)" + reduced; [[fallthrough]];
    case checksum_algorithm::sum:
      add_value(step, "sum", concat({"(before + ", term, ")", reduced}));
      break;
    case checksum_algorithm::nibble_sum:
      add_value(step, "term", term);
      add_value(step, "sum", "(before + (term >> 4) + (term & 15))" + reduced);
      break;
    case checksum_algorithm::nibble_xor:
      add_value(step, "sum", "before ^ (octet >> 4) ^ (octet & 15)");
      break;
  }
  add_value(step, "second_sum", second_sum);
}

/// Adds the attributes of one covered byte, and the instances `octet` and `is_valid`. The checksum
/// field, which begins `own` bytes after the step, counts as zero.
void add_covered_byte(kaitai_type& step, const field& checksum) {
  const auto is_own = [&](int position) {
    return concat({"own <= ", std::to_string(position), " and own + ",
                   std::to_string(checksum.size.bytes), " > ", std::to_string(position)});
  };
  step.attribute("first", {"type: u1"});
  if (checksum.sums->written != checksum_encoding::hex_message) {
    add_value(step, "octet",
              concat({is_own(0), " ? first & ",
                      std::to_string(0xff - checksum_mask(*checksum.sums)), " : first"}));
    add_value(step, "is_valid", "was_valid");
    return;
  }
  step.attribute("second", {"type: u1"});
  add_value(step, "upper", concat({is_own(0), " ? 0 : ", hex_digit_value("first")}));
  add_value(step, "lower", concat({is_own(1), " ? 0 : ", hex_digit_value("second")}));
  add_value(step, "octet", "upper * 16 + lower");
  add_value(step, "is_valid", "was_valid and upper < 16 and lower < 16");
}

std::uint32_t first_sum(const checksum_relation& rule) {
  if (rule.kind == checksum_algorithm::internet || is_digest(rule)) return 0;
  if (rule.kind == checksum_algorithm::crc)
    return rule.reflected ? reflect(rule.init, rule.bits) : rule.init;
  const bool is_sum =
      rule.kind == checksum_algorithm::sum || rule.kind == checksum_algorithm::nibble_sum;
  return is_sum && rule.modulus != 0 ? rule.init % rule.modulus : rule.init;
}

/// Returns an expression for the checksum, from the instances `sum` and `second_sum`.
std::string final_value(const checksum_relation& rule) {
  const auto modulus = std::to_string(rule.modulus);
  std::string value = "sum";
  if (rule.negated)
    value = rule.modulus == 0 ? concat({"((0 - sum) & ", hex_literal(all_ones(rule.bits)), ")"})
                              : concat({"((", modulus, " - sum) % ", modulus, ")"});
  if (rule.kind == checksum_algorithm::crc_byte)
    value = concat({"((sum >> ", std::to_string(rule.crc_shift), ") & 0xff)"});
  if (rule.reflected && uncut(rule).kind != checksum_algorithm::crc && !is_digest(rule))
    value = reversed_bits(value, rule.bits);
  if (rule.unsent_zeros > 0)
    value = linear_function("sum", rule.bits, [&](std::uint32_t bit) {
      auto of_zeros = rule;
      of_zeros.init = rule.reflected ? reflect(bit, rule.bits) : bit;
      of_zeros.final_xor = 0;
      return checksum_function(of_zeros)({});
    });
  if (rule.kind == checksum_algorithm::internet) value = "(sum ^ 0xffff)";
  if (rule.kind == checksum_algorithm::fletcher || rule.kind == checksum_algorithm::adler)
    value = concat({"((second_sum << ", std::to_string(rule.bits / 2), ") | sum)"});
  return rule.final_xor == 0 ? value : concat({value, " ^ ", hex_literal(rule.final_xor)});
}

/// Adds the instance `stored`. Returns an expression that is true if the field has valid digits.
std::string add_stored_value(kaitai_type& verifier, const field& checksum) {
  const auto written = checksum.sums->written;
  const auto count = checksum.size.bytes / stored_unit(*checksum.sums);
  verifier.instance("digits", {"pos: offset", "size: " + std::to_string(checksum.size.bytes)});
  const auto digit = [](std::uint32_t index) {
    return concat({"digits[", std::to_string(index), "]"});
  };
  if (const auto mask = checksum_mask(*checksum.sums); mask != 0xff) {
    add_value(verifier, "stored",
              concat({"(", digit(0), " & ", std::to_string(mask), ") >> ",
                      std::to_string(std::countr_zero(mask))}));
    return "true";
  }
  const auto hex_digit = [&](std::uint32_t index) {
    return verifier.instance("digit_" + std::to_string(index),
                             {"value: " + parser::quoted(hex_digit_value(digit(index)))});
  };
  std::string value;
  std::string is_valid = "true";
  for (std::uint32_t i = 0; i < count; ++i) {
    const auto index = checksum.order == byte_order::big ? i : count - 1 - i;
    auto part = digit(index);
    const bool is_bcd = written == checksum_encoding::bcd;
    if (written != checksum_encoding::binary) {
      const auto upper = is_bcd ? concat({"(", part, " >> 4)"}) : hex_digit(2 * index);
      const auto lower = is_bcd ? concat({"(", part, " & 15)"}) : hex_digit(2 * index + 1);
      const std::string_view base = is_bcd ? "10" : "16";
      is_valid += concat({" and ", upper, " < ", base, " and ", lower, " < ", base});
      part = concat({upper, " * ", base, " + ", lower});
    }
    value = i == 0 ? part : concat({"(", value, is_bcd ? ") * 100 + " : ") * 256 + ", part});
  }
  add_value(verifier, "stored", value);
  return is_valid;
}

/// Adds the attributes that fold the covered bytes, and the instances `sum` and `second_sum`. Returns
/// an expression that is true if these bytes can be decoded.
std::string add_fold(kaitai_type& verifier, const checksum_relation& rule,
                     const std::string& step_type) {
  const std::string unit = rule.written == checksum_encoding::hex_message ? "2" : "1";
  const auto skipped = std::to_string(rule.skip_at_end);
  const auto from = std::to_string(rule.from);
  const auto initial = hex_literal(first_sum(uncut(rule)));
  const auto first_key = rule.kind == checksum_algorithm::digest ? hex_literal(rule.init) : "0";
  add_value(verifier, "range_end",
            rule.ends_at_field
                ? "offset"
                : concat({"_io.size > ", skipped, " ? _io.size - ", skipped, " : 0"}));
  add_value(verifier, "range_begin", concat({"range_end > ", from, " ? ", from, " : range_end"}));
  verifier.attribute("uncovered", {"size: range_begin"});
  verifier.attribute(
      "steps", {"type: " + parser::quoted(concat(
                               {step_type, "(_index, offset - _io.pos, _index == 0 ? ", initial,
                                " : steps[_index - 1].sum, _index == 0 ? ", first_key,
                                " : steps[_index - 1]"
                                ".second_sum, _index == 0 or steps[_index - 1].is_valid)"})),
                "repeat: expr", "repeat-expr: (range_end - range_begin) / " + unit});
  add_value(verifier, "sum", concat({"steps.size == 0 ? ", initial, " : steps.last.sum"}));
  add_value(verifier, "second_sum", "steps.size == 0 ? 0 : steps.last.second_sum");
  return concat(
      {"(range_end - range_begin) % ", unit, " == 0 and (steps.size == 0 or steps.last.is_valid)"});
}

}  // namespace

bool can_verify_in_kaitai(const field& checksum) {
  if (!checksum.sums || checksum.size.kind != size_rule::method::fixed) return false;
  const auto unit = stored_unit(*checksum.sums);
  return checksum.size.bytes > 0 && checksum.size.bytes % unit == 0 &&
         checksum.size.bytes <= 4 * unit;
}

std::string kaitai_writer::checksum_type(const field& checksum) {
  const auto& rule = *checksum.sums;
  const checksum_layout layout{rule, checksum.size.bytes, checksum.order};
  const auto index = std::ranges::find(checksums_, layout) - checksums_.begin();
  auto name = "helper_checksum_" + std::to_string(index);
  if (!is_first_use(name)) return name;
  checksums_.push_back(layout);

  kaitai_type step(name + "_step",
                   {"position", "own", "before:u4", "second_before:u4", "was_valid:bool"});
  add_covered_byte(step, checksum);
  add_sums(step, rule);
  finish(step);

  kaitai_type verifier(name, {"offset"});
  verifier.doc = checksum_name(rule);
  const auto is_decodable = add_fold(verifier, rule, step.name);
  const auto has_valid_digits = add_stored_value(verifier, checksum);
  add_value(verifier, "computed", final_value(rule));
  add_value(verifier, "is_right",
            concat({has_valid_digits, " and ", is_decodable,
                    " and ((computed ^ stored) & 0xffffffff) == 0"}));
  finish(verifier);
  return name;
}

}  // namespace troupe::parser

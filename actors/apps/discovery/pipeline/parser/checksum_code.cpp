#include "actors/apps/discovery/pipeline/parser/checksum_code.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <vector>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::parser {

namespace {

/// A checksum as statements that mean the same in C and in Python.
struct checksum_steps {
  std::vector<std::string> variables;
  std::vector<std::string> for_each_byte = {};
  std::vector<std::string> for_each_bit = {};
  std::string result = "value";
  bool is_backward = false;  // the last byte comes first
};

/// Returns an expression for a byte with its bits in the opposite order. The product has five copies of the
/// byte, of which the mask takes each bit once, and the remainder adds these up in groups of ten bits.
std::string reversed_byte(std::string_view byte) {
  return concat({"(((", byte, " * 0x0202020202) & 0x010884422010) % 1023)"});
}

void add_sum(checksum_steps& steps, const checksum_relation& rule, const std::string& reduced) {
  const bool of_nibbles = rule.kind == checksum_relation::algorithm::nibble_sum;
  const std::string byte = rule.reflected ? "byte" : "data[i]";
  if (rule.reflected) {
    steps.variables.emplace_back("byte = 0");
    steps.for_each_byte = {"byte = " + reversed_byte("data[i]")};
  }
  const auto term = of_nibbles ? concat({"(", byte, " >> 4) + (", byte, " & 15)"}) : byte;
  steps.for_each_byte.push_back(concat({"value = (value + ", term, ")", reduced}));
  if (rule.negated)
    steps.result = concat({"((", std::to_string(rule.modulus), " - value)", reduced, ")"});
  if (!rule.reflected) return;
  steps.result = reversed_byte(steps.result);
  if (rule.bits < 8)
    steps.result = concat({"(", steps.result, " >> ", std::to_string(8 - rule.bits), ")"});
}

checksum_steps digest_steps(const checksum_relation& rule) {
  const auto hex = [&](std::uint32_t value) { return "0x" + hex_number(value, rule.bits / 4); };
  checksum_steps steps{.variables = {"value = 0", "key = " + hex(rule.init), "byte = 0"},
                       .for_each_byte = {"byte = data[i]"},
                       .is_backward = rule.kind == checksum_relation::algorithm::backward_digest};
  if (rule.reflected) {
    steps.for_each_bit = {
        "value ^= (byte & 1) * key", "byte >>= 1",
        concat({"key = ((key << 1) & ", hex(all_ones(rule.bits)), ") ^ ((key >> ",
                std::to_string(rule.bits - 1), ") * ", hex(rule.polynomial), ")"})};
  } else {
    steps.for_each_bit = {"value ^= (byte >> 7) * key", "byte = (byte << 1) & 0xff",
                          concat({"key = (key >> 1) ^ ((key & 1) * ", hex(rule.polynomial), ")"})};
  }
  return steps;
}

/// Leaves out the final XOR, and the cut of a `crc_byte`.
checksum_steps register_steps(const checksum_relation& rule) {
  using method = checksum_relation::algorithm;
  const auto hex = [&](std::uint32_t value) {
    return concat({"0x", hex_number(value, (rule.bits + 3) / 4)});
  };
  const auto mask = hex(all_ones(rule.bits));
  const auto modulus = std::to_string(rule.modulus);
  const auto reduced = rule.modulus == 0 ? concat({" & ", mask}) : concat({" % ", modulus});
  const auto shift_left =
      concat({"value = ((value << 1) & ", mask, ") ^ ((value >> ", std::to_string(rule.bits - 1),
              ") * ", hex(rule.polynomial), ")"});
  const bool is_reflected = rule.kind == method::crc && rule.reflected;
  checksum_steps steps{
      {concat({"value = ", hex(is_reflected ? reflect(rule.init, rule.bits) : rule.init)})}};
  switch (rule.kind) {
    case method::sum:
    case method::nibble_sum: add_sum(steps, rule, reduced); break;
    case method::nibble_xor:
      steps.for_each_byte = {"value ^= (data[i] >> 4) ^ (data[i] & 15)"};
      break;
    case method::exclusive_or: steps.for_each_byte = {"value ^= data[i]"}; break;
    case method::shift: steps.for_each_byte = {shift_left, "value ^= data[i]"}; break;
    case method::digest:
    case method::backward_digest: return digest_steps(rule);
    case method::crc_byte: return register_steps(uncut(rule));
    case method::crc:
      steps.for_each_byte = {is_reflected || rule.bits == 8
                                 ? "value ^= data[i]"
                                 : concat({"value ^= byte << ", std::to_string(rule.bits - 8)})};
      if (!is_reflected && rule.bits > 8) {
        steps.variables.emplace_back("byte = 0");
        steps.for_each_byte.insert(steps.for_each_byte.begin(), "byte = data[i]");
      }
      steps.for_each_bit = {is_reflected ? concat({"value = (value >> 1) ^ ((value & 1) * ",
                                                   hex(reflect(rule.polynomial, rule.bits)), ")"})
                                         : shift_left};
      break;
    case method::internet:
      steps.for_each_byte = {"value += data[i] << (8 - i % 2 * 8)",
                             "value = (value & 0xffff) + (value >> 16)"};
      steps.result = "value ^ 0xffff";
      break;
    case method::fletcher:
    case method::adler:
      steps.variables.emplace_back("high = 0");
      steps.for_each_byte = {concat({"value = (value + data[i])", reduced}),
                             concat({"high = (high + value)", reduced})};
      steps.result = concat({"((high << ", std::to_string(rule.bits / 2), ") | value)"});
      break;
  }
  return steps;
}

checksum_steps steps_of(const checksum_relation& rule) {
  checksum_steps steps = register_steps(rule);
  if (rule.kind == checksum_relation::algorithm::crc_byte)
    steps.result = rule.crc_shift == 0
                       ? "(value & 0xff)"
                       : concat({"((value >> ", std::to_string(rule.crc_shift), ") & 0xff)"});
  if (rule.final_xor != 0)
    steps.result += concat({" ^ 0x", hex_number(rule.final_xor, (rule.bits + 3) / 4)});
  return steps;
}

}  // namespace

std::string checksum_in_c(const checksum_relation& rule, std::string_view name) {
  const auto steps = steps_of(rule);
  auto code =
      concat({"uint32_t ", name, "(const uint8_t *data, size_t size) {\n  uint32_t ",
              join(steps.variables, ", "),
              ";\n  for (size_t i = ", steps.is_backward ? "size; i-- > 0;" : "0; i < size; i++",
              ") {\n    ", join(steps.for_each_byte, ";\n    "), ";\n"});
  const bool is_block = steps.for_each_bit.size() > 1;
  if (!steps.for_each_bit.empty())
    code += concat({"    for (int bit = 0; bit < 8; bit++)", is_block ? " {" : "", "\n      ",
                    join(steps.for_each_bit, ";\n      "), ";\n", is_block ? "    }\n" : ""});
  code += "  }\n";
  if (rule.unsent_zeros > 0)
    code += concat({"  for (int bit = 0; bit < ", std::to_string(8 * rule.unsent_zeros),
                    "; bit++)\n    ", steps.for_each_bit.at(0), ";\n"});
  return concat({code, "  return ", steps.result, ";\n}\n"});
}

std::string checksum_in_python(const checksum_relation& rule, std::string_view name) {
  const auto steps = steps_of(rule);
  auto code = concat({"def ", name, "(data):\n    ", join(steps.variables, "\n    "),
                      "\n    for i in range(len(data)", steps.is_backward ? " - 1, -1, -1" : "",
                      "):\n        ", join(steps.for_each_byte, "\n        "), "\n"});
  if (!steps.for_each_bit.empty())
    code += concat({"        for _ in range(8):\n            ",
                    join(steps.for_each_bit, "\n            "), "\n"});
  if (rule.unsent_zeros > 0)
    code += concat({"    for _ in range(", std::to_string(8 * rule.unsent_zeros), "):\n        ",
                    steps.for_each_bit.at(0), "\n"});
  return concat({code, "    return ", steps.result, "\n"});
}

}  // namespace troupe::parser

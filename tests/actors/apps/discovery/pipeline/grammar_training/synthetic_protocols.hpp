#pragma once

#include <random>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

namespace troupe::test {

/// A protocol whose messages have `words` big-endian numbers of `width` bytes, each below `limit`.
inline grammar::labelled_protocol word_protocol(const std::string& name, std::uint32_t words,
                                                std::uint32_t width, std::uint32_t limit,
                                                std::uint64_t seed) {
  constexpr int messages = 60;
  std::mt19937_64 random(seed);
  grammar::labelled_protocol out;
  out.traffic.name = name;
  out.traffic.flows.resize(1);
  for (int i = 0; i < messages; ++i) {
    message message;
    message.offset = static_cast<std::uint32_t>(out.traffic.bytes.size());
    message.size = words * width;
    auto& fields = out.fields.emplace_back();
    for (std::uint32_t word = 0; word < words; ++word) {
      const auto value = random() % limit;
      for (auto byte = width; byte-- > 0;) {
        out.traffic.bytes.push_back(static_cast<std::uint8_t>(byte < 8 ? value >> (8 * byte) : 0));
      }
      fields.push_back({.offset = word * width, .size = width, .name = "word", .type = "uint"});
    }
    out.traffic.messages.push_back(message);
    out.types.emplace_back();
  }
  return out;
}

inline std::vector<grammar::labelled_protocol> four_protocols(std::uint64_t seed) {
  return {word_protocol("twos", 8, 2, 900, seed), word_protocol("fours", 6, 4, 70'000, seed + 1),
          word_protocol("bytes", 12, 1, 40, seed + 2), word_protocol("wide", 5, 4, 300, seed + 3)};
}

inline std::vector<const grammar::labelled_protocol*> all_of(
    const std::vector<grammar::labelled_protocol>& protocols) {
  std::vector<const grammar::labelled_protocol*> out;
  for (const auto& protocol : protocols) out.push_back(&protocol);
  return out;
}

}  // namespace troupe::test

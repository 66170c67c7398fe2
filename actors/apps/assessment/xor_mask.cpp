#include "actors/apps/assessment/xor_mask.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>
#include <set>

#include "actors/apps/assessment/byte_run.hpp"
#include "actors/apps/discovery/pipeline/grammar/xor_key.hpp"

namespace troupe::assessment {
namespace {

constexpr std::uint32_t mask_header_bytes = 8;   // These may be outside of the mask,
constexpr std::uint32_t mask_trailer_bytes = 4;  // and so may a checksum.

/// The bytes that repeat with this period in half of the positions or more. Empty if there are none.
std::string repeated_bytes(const grammar::scope_list& samples, std::size_t period) {
  std::string key;
  for (std::size_t phase = 0; phase < period; ++phase) {
    std::array<std::size_t, 256> counts{};
    for (const grammar::scope& sample : samples) {
      for (std::size_t offset = mask_header_bytes + phase; offset < sample.size(); offset += period)
        ++counts[sample.bytes[offset]];
    }
    const std::size_t total = std::accumulate(counts.begin(), counts.end(), std::size_t{0});
    const auto* const mode = std::ranges::max_element(counts);
    // A mask leaves few zeros, and must be seen to repeat within a message.
    if (*mode * 2 < total || counts[0] * 20 > total || total < samples.size() * 4) return {};
    key += static_cast<char>(mode - counts.data());
  }
  return key;
}

/// A mask such as 0x5a leaves text printable, and discovery seeks no key for that. Inverted, it is not.
std::optional<xor_mask> mask_of_printable_text(const grammar::scope_list& samples) {
  const auto inverted = [](std::string_view bytes) {
    std::string copy(bytes);
    for (char& byte : copy) byte = static_cast<char>(~byte);
    return copy;
  };
  std::vector<std::string> copies(samples.size());
  grammar::scope_list scopes = samples;
  for (std::size_t index = 0; index < samples.size(); ++index) {
    copies[index] = inverted(as_text(samples[index].bytes));
    scopes[index].bytes = as_bytes(copies[index]);
  }
  // Some key turns any digits or capitals into small letters, so only new words are evidence.
  static const byte_pattern word(R"((?i)passw|secret|token|login|status|device|"[a-z_]{4,}":)");
  if (word.occurs_in(as_text(samples.front().bytes))) return std::nullopt;
  const auto text = grammar::find_xor_key(scopes);
  if (!text || !word.occurs_in(text->example)) return std::nullopt;
  return xor_mask{text->begin, inverted(text->key), true};
}

}  // namespace

std::optional<xor_mask> find_xor_mask(const traffic_group& group) {
  grammar::scope_list samples;
  std::set<std::string_view> distinct;
  for (const message& each : group.messages) {
    if (each.size < 32 + mask_trailer_bytes) continue;
    const std::uint32_t size = std::min(each.size - mask_trailer_bytes, 256U);
    const auto bytes = group.payload(each).first(size);
    if (distinct.insert(as_text(bytes)).second) samples.push_back({.end = size, .bytes = bytes});
    if (samples.size() == 32) break;
  }
  if (samples.size() < 4) return std::nullopt;
  if (const auto text = grammar::find_xor_key(samples);
      text && text->key.find_first_not_of('\0') != std::string::npos)
    return xor_mask{text->begin, text->key, true};
  if (auto mask = mask_of_printable_text(samples)) return mask;
  for (std::size_t period = 3; period <= 16; ++period) {
    const std::string key = repeated_bytes(samples, period);
    if (std::set(key.begin(), key.end()).size() * 3 > period * 2)
      return xor_mask{mask_header_bytes, key, false};
  }
  return std::nullopt;
}

traffic_group without_mask(traffic_group group, const xor_mask& mask) {
  for (const message& each : group.messages) {
    for (std::size_t offset = mask.begin; offset < each.size; ++offset)
      group.bytes[each.offset + offset] ^=
          static_cast<std::uint8_t>(mask.key[(offset - mask.begin) % mask.key.size()]);
  }
  return group;
}

}  // namespace troupe::assessment

#include "actors/apps/explanation/decision.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <map>

namespace troupe::explanation {

void keep_largest(std::vector<contribution>& features) {
  constexpr std::size_t max_features = 12;
  std::erase_if(features, [](const contribution& each) { return each.value == 0; });
  std::ranges::stable_sort(features, {}, [](const auto& each) { return -std::abs(each.value); });
  std::map<std::string, double> rests;
  for (; features.size() > max_features; features.pop_back())
    rests[features.back().member] += features.back().value;
  for (const auto& [member, sum] : rests) features.push_back({"all other features", sum, member});
}

std::string byte_range_text(std::size_t offset, std::size_t width) {
  return width <= 1 ? fmt::format("byte {}", offset)
                    : fmt::format("bytes {} to {}", offset, offset + width - 1);
}

std::string shown_value(std::span<const std::uint8_t> bytes) {
  const bool is_text = bytes.size() > 2 && std::ranges::all_of(bytes, is_printable);
  return is_text ? concat({"\"", as_text(bytes), "\""}) : to_hex(bytes, " ");
}

}  // namespace troupe::explanation

#include "actors/apps/detection/features/name_shape.hpp"

#include <algorithm>

namespace troupe::detection {
namespace {

constexpr std::string_view international_prefix = "xn--";

bool is_name_digit(char letter) { return letter >= '0' && letter <= '9'; }

bool is_consonant(char letter) {
  return letter >= 'a' && letter <= 'z' &&
         std::string_view("aeiouy").find(letter) == std::string_view::npos;
}

}  // namespace

bool looks_random(std::string_view domain) {
  const std::string_view label = domain.substr(0, domain.find('.'));
  if (label.size() < 7 || label.starts_with(international_prefix)) return false;
  std::size_t hard_pairs = 0;
  for (std::size_t i = 1; i < label.size(); ++i)
    if ((is_consonant(label[i - 1]) && is_consonant(label[i])) ||
        is_name_digit(label[i - 1]) != is_name_digit(label[i]))
      ++hard_pairs;
  return 2 * hard_pairs >= label.size() - 1;
}

bool looks_encoded(std::string_view name, const feature_row& row) {
  if (row[feature::dns_entropy] < 3) return false;
  if (row[feature::dns_name_bytes] >= 60 && row[feature::dns_max_label] >= 32) return true;
  const std::size_t dot = name.rfind('.');
  const std::string_view ending = name.substr(dot + 1);
  return dot != std::string_view::npos && ending.size() >= 16 &&
         !ending.starts_with(international_prefix) && std::ranges::any_of(ending, is_name_digit);
}

}  // namespace troupe::detection

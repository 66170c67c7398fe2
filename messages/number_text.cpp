#include <troupe/support/number_text.hpp>

#include <array>
#include <cmath>

namespace troupe {

std::string short_number(double value, int digits) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value,
                                     std::chars_format::general, digits)
                           .ptr};
}

std::string exact_number(double value) {
  std::array<char, 32> text{};
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value).ptr};
}

std::string fixed_number(double value, int decimals) {
  std::array<char, 336> text{};  // the greatest number has 309 digits before the point
  return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value,
                                     std::chars_format::fixed, decimals)
                           .ptr};
}

std::string percent_text(double ratio, int decimals) {
  const double scale = std::pow(10, decimals);
  return fixed_number(std::round(ratio * (100 * scale)) / scale, decimals) + " %";
}

}  // namespace troupe

#include "actors/modules/anomalies/anomaly.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

namespace troupe::anomalies {
namespace {

std::string text_with_digits(double value, int digits) {
  const bool is_long = std::abs(value) >= std::pow(10.0, digits) - 0.5 && std::abs(value) < 1e12;
  return is_long ? fixed_number(value, 0) : short_number(value, digits);
}

}  // namespace

std::string_view to_string(severity level) noexcept {
  constexpr std::array names{"low", "medium", "high", "critical"};
  return names[static_cast<std::size_t>(level)];
}

std::string_view to_string(member voter) noexcept {
  constexpr std::array names{"adaptive_threshold", "season",         "moving_average",
                             "quartile_fence",     "outlier_factor", "isolation_forest"};
  return names[static_cast<std::size_t>(voter)];
}

severity severity_of(double score) noexcept {
  if (score >= 0.9) return severity::critical;
  if (score >= 0.8) return severity::high;
  return score >= 0.65 ? severity::medium : severity::low;
}

std::string series_name(std::string_view metric, const std::map<std::string, std::string>& labels) {
  std::string out(metric);
  char separator = '{';
  for (const auto& [name, value] : labels) {
    out.append(1, std::exchange(separator, ',')).append(name).append("=\"");
    for (const char c : value) out.append(c == '"' || c == '\\' ? 1 : 0, '\\').push_back(c);
    out.push_back('"');
  }
  if (!labels.empty()) out.push_back('}');
  return out;
}

std::string value_text(double value) { return text_with_digits(value, 4); }

std::string describe(const anomaly& found) {
  // A small departure from a large level needs more digits to be seen.
  int digits = 4;
  const double edge = found.value < found.range.expected ? found.range.low : found.range.high;
  while (digits < 9 && found.value != edge &&
         text_with_digits(found.value, digits) == text_with_digits(edge, digits))
    ++digits;
  const std::string value = text_with_digits(found.value, digits);
  const std::string low = text_with_digits(found.range.low, digits);
  const std::string high = text_with_digits(found.range.high, digits);
  const std::string range = low == high ? low : concat({low, " to ", high});
  const std::string details = concat({" (now ", value, ", expected ", range, ")"});
  switch (found.kind) {
    case symptom::above:
      return found.value > found.range.high
                 ? concat({found.series, " is ", value, ", above the expected ", range})
                 : concat({found.series, " has been unusually high", details});
    case symptom::below:
      return found.value < found.range.low
                 ? concat({found.series, " is ", value, ", below the expected ", range})
                 : concat({found.series, " has been unusually low", details});
    case symptom::erratic: return concat({found.series, " varies more than usual", details});
    case symptom::stuck: return concat({found.series, " is stuck at ", value});
    case symptom::unusual_shape: return concat({found.series, " moves in an unusual way", details});
    case symptom::broken_relation: break;
  }
  return concat({found.series, " no longer follows ", found.partner, details});
}

}  // namespace troupe::anomalies

#include "actors/apps/detection/baseline/field_profile.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t max_listed_values = 16;
// How far a number may lie outside of its range, in widths of the range.
constexpr double steady_widths = 2;
constexpr double wandering_widths = 8;

}  // namespace

std::optional<double> field_profile::number_in(byte_view value) const {
  const bool is_binary = field_.number.written == number_format::digits::binary;
  if (is_binary && (value.size() > 8 || value.size() != field_.size.bytes)) return std::nullopt;
  return parser::read_quantity(value, field_.kind, field_.order, field_.number);
}

bool field_profile::is_within(double number, double widths) const {
  const bool is_real = field_.kind == field_kind::real;
  const double slack = widths * (high_ - low_ + (is_real ? 0 : 1));
  // A reading that was never negative looks unsigned, and then wraps around.
  const unsigned bits =
      field_.size.bytes * (field_.number.written == number_format::digits::hex ? 4 : 8);
  const double modulus = !is_real && bits > 0 && bits <= 32 ? std::exp2(bits) : 0;
  return std::ranges::any_of(
      std::array{number, number - modulus, number + modulus},
      [&](double each) { return each >= low_ - slack && each <= high_ + slack; });
}

bool field_profile::has_trend() const {
  return field_.kind == field_kind::sequence || field_.kind == field_kind::timestamp ||
         std::max(rises_, falls_) > 8 * std::min(rises_, falls_);
}

void field_profile::add(byte_view value) {
  listed_.add(!values_.contains(as_text(value)));
  if (values_.size() < max_listed_values) values_.emplace(as_text(value));
  const std::optional<double> number = number_in(value);
  if (!number) return;
  if (near_.trials() == 0) low_ = high_ = previous_ = *number;
  close_.add(!is_within(*number, 0));
  near_.add(!is_within(*number, 1));
  low_ = std::min(low_, *number);
  high_ = std::max(high_, *number);
  rises_ += *number > previous_ ? 1U : 0U;
  falls_ += *number < previous_ ? 1U : 0U;
  previous_ = *number;
}

std::string field_profile::objection(byte_view value) const {
  using enum field_kind;
  if (values_.contains(as_text(value)) || field_.measures || field_.sums || has_trend()) return {};
  const bool is_quantity = field_.kind == number || field_.kind == real;
  if (listed_.is_closed() && values_.size() < max_listed_values &&
      (!is_quantity || values_.size() == 1))
    return concat({"usual: ", join(values_, ", ", parser::shown_bytes)});
  const std::optional<double> quantity = number_in(value);
  const bool has_range = is_quantity || field_.kind == enumeration || field_.kind == flags;
  if (!quantity || !has_range || !near_.is_settled() ||
      is_within(*quantity, close_.is_settled() ? steady_widths : wandering_widths))
    return {};
  return fmt::format("that is {:.10g}, usual: {:.10g} to {:.10g}", *quantity, low_, high_);
}

int field_profile::max_carry() const {
  if (field_.sums) return 0;
  if (has_trend() && rises_ + falls_ >= max_listed_values) return 128;
  return values_.size() == max_listed_values || !listed_.is_settled() ? 2 : 0;
}

bool field_profile::is_near_known(byte_view value, int first_slack, int last_slack) const {
  return std::ranges::any_of(values_, [&](const std::string& known) {
    if (known.size() != value.size()) return false;
    for (std::size_t index = 0; index < value.size(); ++index) {
      const int slack =
          std::max(index == 0 ? first_slack : 0, index + 1 == value.size() ? last_slack : 0);
      const int distance = std::abs(value[index] - as_bytes(known)[index]);
      if (std::min(distance, 256 - distance) > slack) return false;
    }
    return true;
  });
}

}  // namespace troupe::detection

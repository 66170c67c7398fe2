#include "actors/modules/learning/import/json_record.hpp"

#include <arpa/inet.h>
#include <fmt/core.h>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <cmath>

namespace troupe::learning {
namespace {

constexpr double max_record_time = 4'102'444'800;  // the year 2100

// Returns NaN for anything that is neither a number nor the text of one.
double number_in_json(const nlohmann::json& value, file_notation& notation) {
  if (value.is_number()) return value.get<double>();
  if (!value.is_string()) return NAN;
  return notation.fraction(value.get_ref<const std::string&>()).value_or(NAN);
}

// 1990 to 2059. As seconds, these are on the first day of 1970, where captures without a clock begin.
bool may_be_day_number(double number) { return number >= 32'874 && number < 58'440; }

// As seconds, 20261201 would be a day in August 1970.
bool is_compact_date(std::string_view text) {
  return text.size() == 8 && tables::is_among(text.substr(0, 2), "19 20") &&
         std::ranges::all_of(text, tables::is_digit);
}

}  // namespace

json_record json_record::operator[](const std::string& key) const {
  if (!*this) return {};
  const auto member = value_->find(key);
  return member == value_->end() ? json_record() : json_record(*member, member.key(), *notation_);
}

json_record json_record::item(std::int64_t index) const {
  const auto position = static_cast<std::size_t>(index);
  if (!is_array() || position >= value_->size()) return {};
  return {(*value_)[position], name_, *notation_};
}

std::vector<json_record> json_record::items() const {
  std::vector<json_record> all;
  if (!*this) return all;
  if (!value_->is_structured()) reject("a list");
  for (const nlohmann::json& each : *value_) all.emplace_back(each, name_, *notation_);
  return all;
}

std::vector<std::string_view> json_record::names() const {
  std::vector<std::string_view> all;
  if (!*this || !value_->is_object()) return all;
  all.reserve(value_->size());
  for (const auto& member : value_->get_ref<const nlohmann::json::object_t&>())
    all.emplace_back(member.first);
  return all;
}

std::string json_record::text(std::string_view fallback) const {
  if (!*this) return std::string(fallback);
  if (value_->is_structured()) reject("a text");
  if (value_->is_number_float() && std::isinf(value_->get<double>()))
    throw record_error(fmt::format("{} is a number that is too large", tables::quoted_cell(name_)));
  if (value_->is_number_float()) return fmt::format("{}", value_->get<double>());  // 12.0 is "12".
  // Many results can refer to one long text.
  return is_text() ? value_->get_ref<const std::string&>().substr(0, 2 * max_text_bytes)
                   : value_->dump();
}

std::optional<double> json_record::number(double min, double max) const {
  if (!*this || (is_text() && text().empty())) return std::nullopt;
  const double parsed = number_in_json(*value_, *notation_);
  if (!(parsed >= min && parsed <= max)) reject(fmt::format("a number from {} to {}", min, max));
  return parsed;
}

std::int64_t json_record::integer(std::int64_t min, std::int64_t max, std::int64_t fallback) const {
  if (is_text() && !text().empty()) {
    const double whole = notation_->count(text()).value_or(NAN);
    if (whole >= static_cast<double>(min) && whole <= static_cast<double>(max))
      return static_cast<std::int64_t>(whole);
    const bool has_mark = tables::number_readings::of_count(text()).is_ambiguous();
    reject(fmt::format("a whole number from {} to {}{}", min, max,
                       has_mark ? "; write it without a mark between thousands" : ""));
  }
  const std::optional<double> parsed = number(static_cast<double>(min), static_cast<double>(max));
  if (parsed && *parsed != std::floor(*parsed)) reject("a whole number");
  return parsed ? static_cast<std::int64_t>(*parsed) : fallback;
}

std::uint16_t json_record::port() const {
  return static_cast<std::uint16_t>(integer(0, 65'535, 0));
}

std::string json_record::address() const {
  std::string written(trimmed(text()));
  in6_addr bytes{};
  std::array<char, INET6_ADDRSTRLEN> shortest{};
  if (::inet_pton(AF_INET6, written.c_str(), &bytes) != 1) return written;
  return ::inet_ntop(AF_INET6, &bytes, shortest.data(), shortest.size());
}

severity json_record::level() const {
  const std::string word = tables::lower_case(trimmed(text("medium")));
  if (const auto known = enum_named(word, severities)) return *known;
  if (tables::is_among(word, "none informational")) return severity::info;
  if (tables::is_among(word, "note minor")) return severity::low;
  if (tables::is_among(word, "warning moderate")) return severity::medium;
  if (tables::is_among(word, "error major")) return severity::high;
  reject("info, low, medium, high or critical");
}

// Returns NaN if the value is no number. Zeek writes seconds under the name ts, and Troupe without quotes.
double json_record::seconds_of_number() const {
  const double number = number_in_json(*value_, *notation_);
  if (name_.ends_with("_ms") || number > 100 * max_record_time) return number / 1000;
  if (!may_be_day_number(number) || name_ == "ts") return number;
  if (is_text()) {
    notation_->note_time(text(),
                         " is read as a spreadsheet's day number; without quotes it is seconds");
    return tables::seconds_of_count(number, tables::time_unit::days).value_or(NAN);
  }
  if (name_ == "time")
    notation_->note_time(
        text(), " is read as seconds since 1970; in quotes it is a spreadsheet's day number");
  return number;
}

unix_seconds json_record::time() const {
  if (text().empty()) return 0;
  double seconds = seconds_of_number();
  if (std::isnan(seconds)) seconds = notation_->date(text()).value_or(NAN);
  if (!name_.ends_with("_ms") && !value_->is_number_float() && is_compact_date(text()))
    seconds = notation_->date(text().insert(6, "-").insert(4, "-")).value_or(NAN);
  if (!(seconds >= 0 && seconds < max_record_time))
    reject(
        "a time such as 2024-03-05T12:00:00Z, or seconds since 1970; --date-order says which day "
        "3/5/2024 is");
  return static_cast<unix_seconds>(seconds);
}

std::optional<double> json_record::graded_confidence() const {
  const std::string word = is_text() ? tables::lower_case(text()) : std::string();
  if (word == "very-high") return 0.9;
  if (word == "high") return 0.75;
  if (word == "medium") return 0.5;
  return word == "low" ? std::optional(0.25) : std::nullopt;
}

void json_record::reject(std::string_view expected) const {
  const std::string found =
      value_->is_structured() ? concat({"an ", value_->type_name()}) : tables::quoted_cell(text());
  throw record_error(
      fmt::format("{} is {}, but must be {}", tables::quoted_cell(name_), found, expected));
}

}  // namespace troupe::learning

#include "actors/apps/detection/network/network_past.hpp"

#include <fmt/core.h>
#include <troupe/support/mix.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

#include "actors/apps/detection/base/direction.hpp"

namespace troupe::detection {
namespace {

// An escape ends in a semicolon, so that an erasure still finds the address that follows it.
std::string escaped_fact(std::string_view text) {
  constexpr std::size_t max_text_bytes = 1024;
  std::string out;
  for (const char each : text.substr(0, max_text_bytes)) {
    if (each < ' ' || each > '~' || each == '%' || each == '+' || each == ',') {
      out += fmt::format("%{:02x};", static_cast<std::uint8_t>(each));
    } else {
      out += each == ' ' ? '+' : each;
    }
  }
  return out;
}

bool unescape_fact(std::string_view text, std::string& out) {
  out.clear();
  while (!text.empty()) {
    auto byte = static_cast<std::uint8_t>(text.front() == '+' ? ' ' : text.front());
    const std::size_t size = byte == '%' ? 4 : 1;
    if (size > text.size() || (size > 1 && !read_whole_number(text.substr(1, 2), byte, 16)))
      return false;
    out += static_cast<char>(byte);
    text.remove_prefix(size);
  }
  return true;
}

// Seconds, with nine decimals or none.
bool read_fact_time(std::string_view text, traffic_time& time) {
  constexpr std::uint64_t max_seconds =
      std::chrono::ceil<std::chrono::seconds>(max_traffic_time).count();
  const std::size_t point = text.find('.');
  std::uint64_t seconds = 0;
  std::uint32_t nanoseconds = 0;
  if (!read_whole_number(text.substr(0, point), seconds) || seconds > max_seconds) return false;
  if (point != std::string_view::npos &&
      (text.size() != point + 10 || !read_whole_number(text.substr(point + 1), nanoseconds)))
    return false;
  time = std::chrono::seconds(seconds) + traffic_time(nanoseconds);
  return true;
}

}  // namespace

std::string own_word(std::string_view word) { return fmt::format("_{}", word); }

std::string_view bare_word(std::string_view word) {
  return word.substr(word.starts_with('_') ? 1 : 0);
}

// FNV-1a, whose low bits need mixing.
std::uint64_t stable_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  for (const char each : text) hash = (hash ^ static_cast<std::uint8_t>(each)) * 0x100000001b3U;
  return mix(hash);
}

past_facts::past_facts(std::string_view text, bool is_replayed)
    : is_reading_(true), is_replayed_(is_replayed) {
  while (is_intact_ && !text.empty()) {
    const std::string_view fact = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), fact.size() + 1));
    const std::size_t equals = fact.find('=');
    is_intact_ = equals != std::string_view::npos;
    if (is_intact_) facts_.emplace_back(bare_word(fact.substr(0, equals)), fact.substr(equals + 1));
  }
}

bool past_facts::has(std::string_view name, bool is_set) const {
  if (!is_reading_) return is_set;
  return std::ranges::any_of(facts_, [&](const auto& fact) { return fact.first == name; });
}

bool past_facts::begin(std::string_view name) {
  if (!is_reading_) {
    written_.append(written_.empty() ? "" : " ").append(own_word(name)).append("=");
    is_first_value_ = true;
    return true;
  }
  const auto found =
      std::ranges::find_if(facts_, [&](const auto& fact) { return fact.first == name; });
  if (found == facts_.end()) return false;
  unread_ = found->second;
  return true;
}

void past_facts::write(std::string_view value) {
  if (!std::exchange(is_first_value_, false)) written_ += ',';
  written_ += value;
}

std::optional<std::string_view> past_facts::next() {
  const std::optional<std::string_view> rest = std::exchange(unread_, std::nullopt);
  if (!rest) return std::nullopt;
  const std::size_t comma = rest->find(',');
  if (comma != std::string_view::npos) unread_ = rest->substr(comma + 1);
  return rest->substr(0, comma);
}

template <class Number>
void past_facts::number(Number& value) {
  if (!is_reading_) {
    std::array<char, 32> digits{};
    const std::string_view text(digits.data(),
                                std::to_chars(digits.begin(), digits.end(), value).ptr);
    if (!std::isfinite(static_cast<double>(value))) return write(own_word(text));
    write(text);
  } else if (const auto word = next()) {
    is_intact_ &= read_whole_number(bare_word(*word), value);
  }
}

void past_facts::item(any_number amount) { number(amount.value); }
void past_facts::item(std::uint64_t& value) { number(value); }
void past_facts::item(std::uint16_t& value) { number(value); }
void past_facts::item(std::uint8_t& value) { number(value); }

void past_facts::item(float& count) {
  if (!is_reading_ && !(std::isfinite(count) && count >= 0)) return write(own_word("nan"));
  number(count);
  is_intact_ &= !std::isinf(count) && !(count < 0);
}

void past_facts::item(bool& value) {
  std::uint8_t digit = value ? 1 : 0;
  number(digit);
  is_intact_ &= digit <= 1;
  value = digit == 1;
}

// A dash stands for the times that mean "never".
void past_facts::item(traffic_time& time) {
  constexpr std::chrono::seconds second{1};
  if (is_reading_) {
    if (const auto word = next(); word && *word != "-") is_intact_ &= read_fact_time(*word, time);
  } else if (time < traffic_time{0} || time == traffic_time::max()) {
    write("-");
  } else {
    write(std::to_string(time / second));
    if (const auto rest = (time % second).count(); rest > 0)
      written_ += fmt::format(".{:09}", rest);
  }
}

void past_facts::item(std::string& value) {
  if (!is_reading_) return write(escaped_fact(value));
  if (const auto word = next()) is_intact_ &= unescape_fact(*word, value);
}

void past_facts::item(std::vector<std::uint64_t>& list) {
  if (!is_reading_) return item(std::span(list).last(std::min(list.size(), max_list_values)));
  while (unread_ && list.size() < max_list_values) item(list.emplace_back());
}

}  // namespace troupe::detection

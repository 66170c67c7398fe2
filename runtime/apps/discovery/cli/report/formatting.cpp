#include "runtime/apps/discovery/cli/report/formatting.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::cli {
namespace {

template <class... Values>
std::string format(const char* pattern, Values... values) {
  std::array<char, 64> out{};
  const int size = std::snprintf(out.data(), out.size(), pattern, values...);
  return {out.data(), static_cast<std::size_t>(size)};
}

// Returns at most three digits: "4.2", "42", "420".
std::string short_number(double value) { return format(value < 9.95 ? "%.1f" : "%.0f", value); }

bool is_number(field_kind kind) {
  switch (kind) {
    case field_kind::length:
    case field_kind::count:
    case field_kind::sequence:
    case field_kind::timestamp:
    case field_kind::enumeration:
    case field_kind::number: return true;
    default: return false;
  }
}

bool reads_as_hex_number(field_kind kind) {
  return kind == field_kind::id || kind == field_kind::flags || kind == field_kind::constant ||
         kind == field_kind::checksum;
}

std::string ipv6_text(std::span<const std::uint8_t> bytes) {
  std::string out;
  for (std::size_t offset = 0; offset < bytes.size(); offset += 2) {
    if (!out.empty()) out += ':';
    out += hex_number(bytes[offset] * 256U + bytes[offset + 1]);
  }
  return out;
}

bool is_readable(std::span<const std::uint8_t> bytes) {
  return !bytes.empty() && std::all_of(bytes.begin(), bytes.end(), is_printable);
}

constexpr std::size_t value_bytes = 8;  // shown of a value in hexadecimal

}  // namespace

std::string percent(double ratio) {
  const double value = ratio * 100;
  if (value <= 0) return "0 %";
  if (value >= 100) return "100 %";
  if (value < 0.1) return "< 0.1 %";
  if (value < 0.995) return format("%.1f %%", value);
  return value > 99 ? format("%.1f %%", std::floor(value * 10) / 10) : format("%.0f %%", value);
}

std::string byte_count(std::uint64_t bytes) {
  static constexpr std::array units{"KiB", "MiB", "GiB", "TiB"};
  if (bytes < 1024) return std::to_string(bytes) + " B";
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  while (value >= 1023.5 && unit + 1 < units.size()) {
    value /= 1024;
    ++unit;
  }
  return short_number(value) + " " + units.at(unit);
}

std::string time_span(duration span) {
  const double seconds = std::chrono::duration<double>(span).count();
  if (seconds < 1e-6) return format("%.0f ns", seconds * 1e9);
  if (seconds < 1e-3) return short_number(seconds * 1e6) + " us";
  if (seconds < 1) return short_number(seconds * 1e3) + " ms";
  if (seconds < 100) {
    const bool is_whole = std::abs(seconds - std::round(seconds)) < 0.005;
    return (is_whole ? format("%.0f", seconds) : short_number(seconds)) + " s";
  }
  const auto total_seconds = static_cast<long>(seconds);
  return format("%ld min %ld s", total_seconds / 60, total_seconds % 60);
}

std::string counted(std::uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

std::string unused_text(const unused_input& unused) {
  auto out = unused.messages == 0 ? std::string{} : std::to_string(unused.messages) + " x ";
  out += clean_text(unused.reason);
  if (unused.bytes > 0) out += ", " + byte_count(unused.bytes);
  if (!unused.first_place.empty()) out += " (first: " + clean_text(unused.first_place) + ")";
  return out;
}

std::string missing_stage_reason(const discovery_result& result, stage_id stage) {
  auto out = "the " + std::string(to_string(stage)) + " stage ";
  for (const auto& report : result.stages) {
    if (report.stage != stage) continue;
    switch (report.state) {
      case stage_report::outcome::done: out += "found nothing"; break;
      case stage_report::outcome::cut_short: out += "was cut short"; break;
      case stage_report::outcome::skipped: out += "was skipped"; break;
      case stage_report::outcome::failed: out += "failed"; break;
      case stage_report::outcome::late: out += "was late"; break;
    }
    return report.reason.empty() ? out : out + ": " + report.reason;
  }
  return out + "did not run";
}

std::string hex_bytes(std::span<const std::uint8_t> bytes, std::size_t limit) {
  auto out = to_hex(bytes.first(std::min(limit, bytes.size())), " ");
  if (bytes.size() > limit) out += " ...";
  return out;
}

std::string hex_bytes(std::string_view bytes, std::size_t limit) {
  return hex_bytes(as_bytes(bytes), limit);
}

std::string quoted(std::string_view raw, std::size_t limit) {
  return '"' + truncated(clean_text(raw.substr(0, limit * 4)), limit) + '"';
}

std::string value_text(std::span<const std::uint8_t> bytes, field_kind kind, byte_order order,
                       const number_format& number) {
  if (bytes.empty()) return "empty";
  if (number.written == number_format::digits::hex && kind != field_kind::number &&
      kind != field_kind::real)
    return cli::quoted(as_text(bytes), 32);
  if (kind == field_kind::real || number != number_format{}) {
    if (const auto quantity = parser::read_quantity(bytes, kind, order, number))
      return troupe::short_number(*quantity, kind == field_kind::real ? 6 : 15);
  }
  if (kind == field_kind::timestamp && bytes.size() == 6) return to_hex(bytes, " ");
  if (kind == field_kind::ipv4 && bytes.size() == 4)
    return join(bytes, ".", [](int byte) { return std::to_string(byte); });
  if (kind == field_kind::mac && bytes.size() == 6) return to_hex(bytes, ":");
  if (kind == field_kind::ipv6 && bytes.size() == 16) return ipv6_text(bytes);
  if (kind == field_kind::text) return cli::quoted(as_text(bytes), 32);
  const bool small = bytes.size() <= 8;
  const bool may_be_text = kind == field_kind::constant || kind == field_kind::enumeration;
  if (may_be_text && bytes.size() > 2 && is_readable(bytes)) return cli::quoted(as_text(bytes), 32);
  if (small && is_number(kind)) return std::to_string(parser::read_number(bytes, order));
  if (small && reads_as_hex_number(kind)) {
    return "0x" + hex_number(parser::read_number(bytes, order), bytes.size() * 2);
  }
  return hex_bytes(bytes, value_bytes);
}

std::string paragraph(const std::string& text, const style& style) {
  std::string out;
  for (const auto& part : wrapped(clean_text(text), style.width - 2)) out += "  " + part + '\n';
  return out;
}

}  // namespace troupe::cli

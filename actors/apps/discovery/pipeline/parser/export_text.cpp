#include "actors/apps/discovery/pipeline/parser/export_text.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdint>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

namespace {

constexpr std::size_t max_shown = 16;

bool is_lower(char c) { return c >= 'a' && c <= 'z'; }
bool is_digit(char c) { return c >= '0' && c <= '9'; }

std::string sanitised(std::string_view preferred_name, bool allow_dots) {
  std::string name;
  for (char c : preferred_name) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    name += is_lower(c) || is_digit(c) || (allow_dots && c == '.') ? c : '_';
  }
  for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1))
    if (dot + 1 == name.size() || name[dot + 1] == '.') name.insert(dot + 1, 1, 'x');
  if (name.empty() || !is_lower(name.front())) name.insert(name.begin(), 'x');
  return name;
}

std::string without_underscores(std::string name) {
  std::erase(name, '_');
  return name;
}

std::string formula(std::uint32_t unit, std::int64_t bias) {
  std::string text = unit == 1 ? "" : ", times " + std::to_string(unit);
  if (bias != 0) text += ", plus " + std::to_string(bias);
  return text;
}

std::string relation_text(const length_relation& relation) {
  using covers = length_relation::covers;
  const auto target = std::to_string(relation.target);
  switch (relation.covered) {
    case covers::message: return "bytes of the message" + formula(relation.unit, relation.bias);
    case covers::rest: return "bytes that follow" + formula(relation.unit, relation.bias);
    case covers::element:
      return "bytes of element " + target + formula(relation.unit, relation.bias);
    case covers::items: return "items of element " + target + formula(relation.unit, relation.bias);
  }
  return {};
}

std::string values_text(const std::vector<known_value>& known) {
  std::string text;
  for (std::size_t i = 0; i < std::min(known.size(), max_shown); ++i)
    text += (i == 0 ? "" : ", ") + shown_bytes(known[i].bytes) + " (" +
            std::to_string(known[i].seen) + ')';
  if (known.size() > max_shown) text += ", ...";
  return text;
}

}  // namespace

bool is_integer_kind(field_kind kind) noexcept {
  using enum field_kind;
  switch (kind) {
    case enumeration:
    case flags:
    case length:
    case count:
    case sequence:
    case checksum:
    case timestamp:
    case id:
    case number: return true;
    case constant:
    case ipv4:
    case ipv6:
    case mac:
    case real:
    case text:
    case opaque:
    case padding: break;
  }
  return false;
}

std::string unique_names::take(std::string_view preferred_name) {
  const auto base = sanitised(preferred_name, allow_dots_);
  auto name = base;
  for (int number = 2; !taken_.insert(without_underscores(name)).second; ++number)
    name = base + "_n" + std::to_string(number);
  return name;
}

std::string quoted(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') {
      result += '\\';
      result += c;
    } else if (is_printable(c)) {
      result += c;
    } else {
      result += "\\\\x";
      append_hex(result, static_cast<std::uint8_t>(c));
    }
  }
  return result + '"';
}

std::string shown_bytes(std::string_view bytes) {
  const auto text = to_hex(bytes.substr(0, max_shown), " ");
  return bytes.size() > max_shown ? text + " ..." : text;
}

std::string scaled(std::string value, std::uint32_t unit, std::int64_t bias) {
  if (unit != 1) value.append(" * ").append(std::to_string(unit));
  if (bias > 0) value.append(" + ").append(std::to_string(bias));
  if (bias < 0) value.append(" - ").append(std::to_string(-bias));
  return value;
}

field_kind exported_kind(const field& field) noexcept {
  if (field.number.written == number_format::digits::binary) return field.kind;
  return field.number.written == number_format::digits::bcd ? field_kind::opaque : field_kind::text;
}

std::string describe(const escaping& escapes) {
  return join(escapes.replacements, ", ", [&](const auto& pair) {
    return concat({hex_number(escapes.mark, 2), " ", hex_number(pair.first, 2), " stands for ",
                   hex_number(pair.second, 2)});
  });
}

std::vector<std::string> describe(const field& field) {
  std::vector<std::string> lines{std::string(to_string(field.kind))};
  if (!field.values.empty()) lines.push_back("values: " + values_text(field.values));
  if (field.measures) lines.push_back("says: " + relation_text(*field.measures));
  if (field.sums) lines.push_back(describe(*field.sums));
  if (!field.meaning.empty()) lines.push_back(field.meaning);
  if (const auto scale = scale_text(field.number); !scale.empty())
    lines.push_back("scale: " + scale);
  lines.insert(lines.end(), field.evidence.begin(), field.evidence.end());
  return lines;
}

}  // namespace troupe::parser

#include "runtime/telemetry/log_line.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/telemetry/json_text.hpp"

namespace troupe::telemetry {
namespace {

/// Whether a value can stand in a text line without quotes and still be read unambiguously.
bool is_plain(std::string_view value) {
  return !value.empty() && std::ranges::all_of(value, [](char c) {
    return is_printable(c) && c != ' ' && c != '"' && c != '=' && c != '\\';
  });
}

void append_value(std::string& line, std::string_view value, bool plain_allowed) {
  if (plain_allowed && is_plain(value) && value.size() <= log_value_limit) {
    line += value;
  } else if (value.size() <= log_value_limit) {
    append_json(line, value);
  } else {
    const auto cut = value.size() - log_value_limit;
    append_json(line, std::string(value.substr(0, log_value_limit)) + "... and " +
                          std::to_string(cut) + " bytes");
  }
}

void append_text(std::string& line, std::string_view key, std::string_view value) {
  line += ' ';
  line += key;
  line += '=';
  append_value(line, value, true);
}

void append_member(std::string& line, std::string_view key, std::string_view value) {
  line += ',';
  append_json(line, key);
  line += ':';
  append_value(line, value, false);
}

template <class Append>
void append_all(std::string& line, std::span<const log_field> fields, const log_context& context,
                Append append) {
  for (const auto& field : fields) {  // The whole log is for operators.
    const std::string_view value = field.value;
    append(line, field.key, value.contains(private_mark) ? unmarked(value) : value);
  }
  if (context.request) append(line, "request", std::to_string(context.request.value));
  if (context.trace != trace_id{}) append(line, "trace", to_string(context.trace));
  if (const trace_position& position = context.trace.position; position.is_recorded())
    append(line, "span", hex_number(position.span, 16));
}

}  // namespace

std::string render_text(std::string_view event, std::span<const log_field> fields,
                        const log_context& context) {
  std::string line(event);
  append_all(line, fields, context, append_text);
  return line;
}

std::string render_json(std::string_view event, std::span<const log_field> fields,
                        const log_context& context) {
  std::string line = "\"event\":";
  append_json(line, event);
  append_all(line, fields, context, append_member);
  return line;
}

}  // namespace troupe::telemetry

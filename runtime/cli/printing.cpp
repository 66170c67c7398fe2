#include "runtime/cli/printing.hpp"

#include <troupe/support/utc_time.hpp>

#include <ostream>

namespace troupe::cli {

std::string text_of(const nlohmann::json& value) { return clean_text(value.get<std::string>()); }

std::string text_at(const nlohmann::json& object, const char* member) {
  return text_of(object.at(member));
}

std::string list_at(const nlohmann::json& object, const char* member) {
  return clean_text(join(object.at(member).get<std::vector<std::string>>(), ", "));
}

std::string time_text(std::int64_t milliseconds_since_1970) {
  return format_utc(milliseconds_since_1970 / 1000, "%F %T");
}

std::string csv_cell(std::string_view text) {
  std::string out = trimmed(text).find_first_of("=+-@") == 0 ? "\"'" : "\"";
  for (const char c : text) out.append(c == '"' ? 2 : 1, c);
  return out.append("\"");
}

void print_table(console& io, const table& rows, std::string_view if_empty) {
  io.out << (rows.empty() && !if_empty.empty() ? concat({if_empty, "\n"})
                                               : rows.text(style_for(io, "auto"), 0));
}

}  // namespace troupe::cli

#include "actors/apps/detection/records/cloudwatch_export.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

namespace troupe::detection::cloudwatch {

// A record begins with "2 ACCOUNT eni-".
std::string_view take_record(std::string_view& text) {
  constexpr std::string_view interface = " eni-";
  constexpr std::string_view ends = "\",;|\t\\\r\n";
  for (std::size_t found = text.find(interface); found != std::string_view::npos;
       found = text.find(interface, found + 1)) {
    const std::size_t account = text.substr(0, found).rfind(' ');
    if (account == std::string_view::npos || account == 0 || text[account - 1] != '2') continue;
    if (account > 1 && text[account - 2] != ' ' && ends.find(text[account - 2]) == ends.npos)
      continue;
    const std::size_t end = std::min(text.size(), text.find_first_of(ends, found));
    const std::string_view record = text.substr(account - 1, end - account + 1);
    text.remove_prefix(end);
    return trimmed(record);
  }
  return {};
}

bool is_header(std::string_view line) {
  constexpr std::size_t max_header_bytes = 200;
  if (line.size() > max_header_bytes) return false;
  int names = 0;
  while (!line.empty()) {
    std::string_view cell = line.substr(0, line.find_first_of(",;|\t\"@"));
    line.remove_prefix(std::min(line.size(), cell.size() + 1));
    cell = trimmed(tables::without_mark(cell));
    if (equal_ignoring_case(cell, "timestamp") || equal_ignoring_case(cell, "message")) ++names;
  }
  return names == 2;
}

bool is_wrapping(std::string_view line) {
  line = trimmed(tables::without_mark(line));
  if (line.find_first_not_of(",;\t") == std::string_view::npos) return true;
  const bool is_member = line.starts_with('"') && line.find("\":") != std::string_view::npos;
  return (is_member || line.find_first_of("{}[]") == 0) &&
         line.find("message\":") == std::string_view::npos;
}

std::string_view without_time(std::string_view line) {
  constexpr std::size_t time_bytes = std::string_view("2026-01-05T08:00:00.000Z ").size();
  const bool has_time = line.size() > time_bytes && line[4] == '-' && line[10] == 'T' &&
                        line.substr(time_bytes - 2, 2) == "Z ";
  return has_time ? line.substr(time_bytes) : line;
}

}  // namespace troupe::detection::cloudwatch

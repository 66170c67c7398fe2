#include "runtime/cli/console.hpp"

#include <algorithm>
#include <ostream>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/private_text.hpp>

namespace troupe::cli {
namespace {

// NO_COLOR turns colours off if it is set and not empty (https://no-color.org).
bool colours_unwanted(const console& io) {
  const auto unwanted = io.environment.find("NO_COLOR");
  if (unwanted != io.environment.end() && !unwanted->second.empty()) return true;
  const auto terminal = io.environment.find("TERM");
  return terminal != io.environment.end() && terminal->second == "dumb";
}

}  // namespace

void print_error(console& io, std::string_view text) {
  // A text can report several problems, one per line. Each line is cleaned separately, because
  // `clean_text` would escape the line breaks.
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    io.err << io.program_name << ": " << clean_text(unmarked(text.substr(0, end))) << '\n';
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  io.err.flush();
}

style style_for(const console& io, std::string_view color) {
  style style;
  style.colour =
      color == "always" || (color == "auto" && io.out_is_terminal && !colours_unwanted(io));
  style.unicode = io.unicode;
  style.width = std::clamp<std::size_t>(io.width, 60, 200);
  return style;
}

}  // namespace troupe::cli

#include "runtime/http/path_pattern.hpp"

#include <algorithm>
#include <cctype>
#include <set>

#include "runtime/http/http_rules.hpp"

namespace troupe::http {
namespace {

// Other characters would need percent-encoding (RFC 3986, section 2.3).
bool is_path_character(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
         std::string_view("/-._~").find(c) != std::string_view::npos;
}

// A part begins with its slash.
std::string_view take_part(std::string_view& path) {
  const std::string_view part = path.substr(0, path.find('/', 1));
  path.remove_prefix(part.size());
  return part;
}

bool is_parameter(std::string_view part) { return part.starts_with("/{") && part.ends_with('}'); }

}  // namespace

bool is_path_pattern(std::string_view pattern) {
  bool is_valid = pattern.starts_with('/');
  for (std::set<std::string_view> parameters; is_valid && !pattern.empty();) {
    const std::string_view part = take_part(pattern);
    is_valid = is_parameter(part) ? parameters.insert(part).second
                                  : std::ranges::all_of(part, is_path_character);
  }
  return is_valid;
}

std::optional<http_fields> match_path(std::string_view pattern, std::string_view path) {
  http_fields parameters;
  while (!pattern.empty() || !path.empty()) {
    const std::string_view wanted = take_part(pattern);
    const std::string_view part = take_part(path);
    if (is_parameter(wanted) && part.size() > 1 && part.starts_with('/')) {
      const std::string value(part.substr(1));
      parameters.emplace_back(wanted.substr(2, wanted.size() - 3),
                              percent_decoded(value, '+').value_or(value));
    } else if (part != wanted) {
      return std::nullopt;
    }
  }
  return parameters;
}

}  // namespace troupe::http

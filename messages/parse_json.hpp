#pragma once

#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <troupe/result.hpp>

namespace troupe {

/// Parses JSON from a request, a file or another node, after `check_json_limits`. The error names the limit,
/// or the line and column of wrong syntax. The library that includes this links nlohmann_json.
template <class Json = nlohmann::json>
[[nodiscard]] result<Json> parse_json(std::string_view text, const json_limits& limits = {}) {
  if (auto excess = check_json_limits(text, limits)) return excess;
  try {
    return Json::parse(text);
  } catch (const nlohmann::json::exception& failure) {
    // The text begins with the name of the exception, and ends with a token of any size.
    std::string_view reason = failure.what();
    reason = reason.substr(reason.find("] ") + 1);
    reason = reason.substr(0, reason.find("; last read")).substr(0, 200);
    return error{errc::bad_input, concat({"the text is no JSON:", clean_text(reason)})};
  }
}

}  // namespace troupe
